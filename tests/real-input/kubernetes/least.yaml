# Values for the Helm chart that leave only a collector.
image: { repository: registry.example/outrigger, digest: "sha256:0000000000000000000000000000000000000000000000000000000000000000" }
cache: { enabled: false }
queue: { enabled: false }
networkPolicy: { enabled: false }
