# Where Grafana finds metrics, traces and logs. The uids are fixed: boards, exemplars, traces and lines lead to each other by them.
#
# Addresses and the token's file are those of docker-compose.yml. Elsewhere set `url`, and leave the header out where the
# collector asks for no token.
apiVersion: 1
datasources:
  # The collector answers as Prometheus does.
  - name: Metrics
    uid: outrigger-metrics
    type: prometheus
    access: proxy
    url: http://collector:7070
    isDefault: true
    jsonData:
      httpMethod: POST
      httpHeaderName1: authorization
      # How often metrics of services arrive; rates on the boards span four of these intervals.
      timeInterval: 15s
      # A point on a panel is one request: a click opens its trace.
      exemplarTraceIdDestinations:
        - name: trace_id
          datasourceUid: outrigger-jaeger
          urlDisplayLabel: Open the trace
    secureJsonData:
      httpHeaderValue1: Bearer $__file{/run/secrets/token}
  # The collector's own metrics, which it keeps apart from those of its senders.
  - name: Metrics of the collector
    uid: outrigger-own-metrics
    type: prometheus
    access: proxy
    url: http://collector:7070
    jsonData:
      httpMethod: POST
      httpHeaderName1: authorization
      httpHeaderName2: x-scope-orgid
      timeInterval: 15s
    secureJsonData:
      httpHeaderValue1: Bearer $__file{/run/secrets/token}
      httpHeaderValue2: _self
  # The collector answers as Jaeger does.
  - name: Traces
    uid: outrigger-jaeger
    type: jaeger
    access: proxy
    url: http://collector:7070
    jsonData:
      httpHeaderName1: authorization
      nodeGraph:
        enabled: true
      # From a span to the logs of its whole trace, which the index finds by the id.
      tracesToLogsV2:
        datasourceUid: outrigger-logs
        spanStartTimeShift: "-30m"
        spanEndTimeShift: 30m
        customQuery: true
        query: '{service_name=~".+"} | trace_id="$${__span.traceId}"'
      # From a span back to the metrics of its service.
      tracesToMetrics:
        datasourceUid: outrigger-metrics
        spanStartTimeShift: "-30m"
        spanEndTimeShift: 30m
        tags:
          - key: service.name
            value: service
        queries:
          - name: Requests a second
            query: sum by (span_name) (rate(traces_spanmetrics_calls_total{$$__tags}[5m]))
          - name: Duration, 95 %
            query: histogram_quantile(0.95, sum by (span_name) (rate(traces_spanmetrics_latency{$$__tags}[5m]))) or histogram_quantile(0.95, sum by (le, span_name) (rate(traces_spanmetrics_latency_bucket{job!="", $$__tags}[5m])))
    secureJsonData:
      httpHeaderValue1: Bearer $__file{/run/secrets/token}
  # The collector answers as Loki does.
  - name: Logs
    uid: outrigger-logs
    type: loki
    access: proxy
    url: http://collector:7070
    jsonData:
      httpHeaderName1: authorization
      # A line that belongs to a trace has a link to it.
      derivedFields:
        - name: Trace
          matcherType: label
          matcherRegex: trace_id
          datasourceUid: outrigger-jaeger
          url: $${__value.raw}
          urlDisplayLabel: Open the trace
    secureJsonData:
      httpHeaderValue1: Bearer $__file{/run/secrets/token}
  # The collector answers as Tempo does: the same traces, searched with TraceQL.
  - name: Traces (Tempo)
    uid: outrigger-tempo
    type: tempo
    access: proxy
    url: http://collector:7070/tempo
    jsonData:
      httpHeaderName1: authorization
      # Streaming needs Tempo's gRPC API.
      streamingEnabled:
        search: false
        metrics: false
      nodeGraph:
        enabled: true
      serviceMap:
        datasourceUid: outrigger-metrics
      # From a span to the logs of its whole trace, which the index finds by the id.
      tracesToLogsV2:
        datasourceUid: outrigger-logs
        spanStartTimeShift: "-30m"
        spanEndTimeShift: 30m
        customQuery: true
        query: '{service_name=~".+"} | trace_id="$${__span.traceId}"'
      # From a span back to the metrics of its service.
      tracesToMetrics:
        datasourceUid: outrigger-metrics
        spanStartTimeShift: "-30m"
        spanEndTimeShift: 30m
        tags:
          - key: service.name
            value: service
        queries:
          - name: Requests a second
            query: sum by (span_name) (rate(traces_spanmetrics_calls_total{$$__tags}[5m]))
          - name: Duration, 95 %
            query: histogram_quantile(0.95, sum by (span_name) (rate(traces_spanmetrics_latency{$$__tags}[5m]))) or histogram_quantile(0.95, sum by (le, span_name) (rate(traces_spanmetrics_latency_bucket{job!="", $$__tags}[5m])))
    secureJsonData:
      httpHeaderValue1: Bearer $__file{/run/secrets/token}
