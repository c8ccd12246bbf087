# Traces, metrics and access logs of Envoy Gateway. A GatewayClass names this object in its parametersRef. See ../README.md.
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: EnvoyProxy
metadata:
  name: outrigger
  namespace: envoy-gateway-system
spec:
  telemetry:
    tracing:
      samplingRate: 100
      provider:
        type: OpenTelemetry
        serviceName: gateway
        backendRefs: [{ name: collector, namespace: outrigger, port: 4317 }]
        openTelemetry:
          headers: [{ name: authorization, value: "Bearer ${OUTRIGGER_TOKEN}" }]
    metrics:
      sinks:
        - type: OpenTelemetry
          openTelemetry:
            # The dashboard for gateways reads this prefix.
            prefix: envoy
            resourceAttributes: { service.name: gateway }
            backendRefs: [{ name: collector, namespace: outrigger, port: 4317 }]
            headers: [{ name: authorization, value: "Bearer ${OUTRIGGER_TOKEN}" }]
    accessLog:
      settings:
        - format:
            text: "%REQ(:METHOD)% %REQ(X-ENVOY-ORIGINAL-PATH?:PATH)% %RESPONSE_CODE% %RESPONSE_FLAGS%"
            json:
              response_code: "%RESPONSE_CODE%"
              response_flags: "%RESPONSE_FLAGS%"
              response_code_details: "%RESPONSE_CODE_DETAILS%"
              duration: "%DURATION%"
              authority: "%REQ(:AUTHORITY)%"
              upstream_cluster: "%UPSTREAM_CLUSTER%"
              upstream_host: "%UPSTREAM_HOST%"
              downstream_remote_address: "%DOWNSTREAM_REMOTE_ADDRESS%"
          sinks:
            - type: OpenTelemetry
              openTelemetry:
                resourceAttributes: { service.name: gateway }
                backendRefs: [{ name: collector, namespace: outrigger, port: 4317 }]
                headers: [{ name: authorization, value: "Bearer ${OUTRIGGER_TOKEN}" }]
