apiVersion: v2
name: outrigger
description: Logs, traces and metrics of a fleet of services, and one address for their cache and their messages
type: application
# For a preStop hook of the type `sleep`.
kubeVersion: ">=1.30.0-0"
version: 0.1.0
appVersion: "0.1.0"
