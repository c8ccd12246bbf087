// What to copy for each kind of sender. `«…»` marks what belongs to this server or to the reader's service; it is coloured.
import type { Endpoints } from '../../lib/endpoints';

export interface Sender {
  name: string;
  /** Collects already and only needs a new address. */
  collects?: boolean;
  text: (endpoints: Endpoints) => string;
}

const token = (endpoints: Endpoints, line: string) => (endpoints.has_credentials ? line : '');
/** The lines that every SDK reads. */
const variables = (
  endpoints: Endpoints,
  endpoint = endpoints.otlp_http,
) => `export OTEL_EXPORTER_OTLP_ENDPOINT=«${endpoint}»
export OTEL_SERVICE_NAME=«checkout»
${token(endpoints, 'export OTEL_EXPORTER_OTLP_HEADERS="authorization=Bearer%20«TOKEN»"\n')}`;

const host = (url: string) => new URL(url).hostname.replace(/^\[|\]$/g, '');
const port = (url: string) => new URL(url).port || (url.startsWith('https') ? '443' : '80');
const path = (url: string) => new URL(url).pathname.replace(/\/$/, '');

/** For clients that know only Basic authentication. The name is ignored. */
const withPassword = (endpoints: Endpoints) =>
  endpoints.otlp_http.replace('://', `://${token(endpoints, 'outrigger:TOKEN@')}`);

/** Behind a proxy, senders share the address of the web UI, where Elasticsearch's routes have a prefix. */
const elasticsearch = (endpoints: Endpoints) =>
  withPassword(endpoints) + (endpoints.otlp_http === endpoints.web ? '/elasticsearch' : '');

export const senders: Sender[] = [
  {
    name: 'curl',
    text: (
      endpoints,
    ) => `curl «${endpoints.otlp_http}»/v1/logs -H 'content-type: application/json' ${token(endpoints, "-H 'authorization: Bearer «TOKEN»' ")}-d '{
  "resourceLogs": [{
    "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": "«checkout»"}}]},
    "scopeLogs": [{"logRecords": [{"severityText": "ERROR", "body": {"stringValue": "payment timeout after 30s"}}]}]
  }]
}'`,
  },
  {
    name: 'files',
    text: (endpoints) => `export OUTRIGGER_URL=«${endpoints.web}»
${token(endpoints, 'export OUTRIGGER_TOKEN_FILE=«token.txt»\n')}
outrigger send «app.log app.log.1.gz»
outrigger send -f «/var/log/nginx/access.log»
journalctl -f -o json | outrigger send -`,
  },
  {
    name: 'Go',
    text: (endpoints) => `${variables(endpoints)}
// Add these imports, and run: go mod tidy
import (
  "go.opentelemetry.io/contrib/bridges/otelslog"
  "go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
  "go.opentelemetry.io/otel"
  "go.opentelemetry.io/otel/exporters/otlp/otlplog/otlploghttp"
  "go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
  "go.opentelemetry.io/otel/propagation"
  sdklog "go.opentelemetry.io/otel/sdk/log"
  sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

spans, err := otlptracehttp.New(ctx)
if err != nil { return err }
otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithBatcher(spans)))
otel.SetTextMapPropagator(propagation.TraceContext{})

logs, err := otlploghttp.New(ctx)
if err != nil { return err }
provider := sdklog.NewLoggerProvider(sdklog.WithProcessor(sdklog.NewBatchProcessor(logs)))
slog.SetDefault(otelslog.NewLogger("«checkout»", otelslog.WithLoggerProvider(provider)))

return http.ListenAndServe("«:8080»", otelhttp.NewHandler(«mux», "«checkout»"))`,
  },
  {
    name: 'Java',
    text: (endpoints) => `${variables(endpoints)}
curl -LO https://github.com/open-telemetry/opentelemetry-java-instrumentation/releases/latest/download/opentelemetry-javaagent.jar
java -javaagent:opentelemetry-javaagent.jar -jar «server.jar»`,
  },
  {
    name: '.NET',
    text: (endpoints) => `${variables(endpoints, endpoints.otlp_grpc)}
dotnet add package OpenTelemetry.Extensions.Hosting
dotnet add package OpenTelemetry.Exporter.OpenTelemetryProtocol

builder.Services.AddOpenTelemetry().UseOtlpExporter();`,
  },
  {
    name: 'Node.js',
    text: (endpoints) => `${variables(endpoints)}export OTEL_LOGS_EXPORTER=otlp

npm install @opentelemetry/api @opentelemetry/auto-instrumentations-node
node --require @opentelemetry/auto-instrumentations-node/register «server.js»

# An ES module (import) also needs the loader hook, or its spans have no routes:
node --experimental-loader=@opentelemetry/instrumentation/hook.mjs \\
  --require @opentelemetry/auto-instrumentations-node/register «server.mjs»`,
  },
  {
    name: 'Python',
    text: (endpoints) => `${variables(endpoints)}export OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf
export OTEL_PYTHON_LOG_CORRELATION=true

pip install opentelemetry-distro opentelemetry-exporter-otlp
pip install $(opentelemetry-bootstrap)
opentelemetry-instrument python «server.py»`,
  },
  {
    name: 'Rust',
    text: (endpoints) => `${variables(endpoints)}
cargo add opentelemetry_sdk opentelemetry-otlp opentelemetry-appender-tracing tracing-subscriber

let exporter = opentelemetry_otlp::LogExporter::builder().with_http().build()?;
let provider = SdkLoggerProvider::builder().with_batch_exporter(exporter).build();
tracing_subscriber::registry().with(OpenTelemetryTracingBridge::new(&provider)).init();`,
  },
  {
    name: 'Elasticsearch',
    collects: true,
    text: (endpoints) => `# The URL for any client that writes with _bulk:
«${elasticsearch(endpoints)}»

curl «${elasticsearch(endpoints)}»/«checkout»/_doc -H 'content-type: application/json' \\
  -d '{"log.level": "error", "message": "payment timeout after 30s"}'`,
  },
  {
    name: 'Envoy',
    collects: true,
    text: (endpoints) => `access_log:
- name: otlp
  typed_config:
    "@type": type.googleapis.com/envoy.extensions.access_loggers.open_telemetry.v3.OpenTelemetryAccessLogConfig
    log_name: access
    grpc_service: { envoy_grpc: { cluster_name: outrigger } }
    resource_attributes: { values: [ { key: service.name, value: { string_value: «gateway» } } ] }
    body: { string_value: "%REQ(:METHOD)% %REQ(:PATH)% answered %RESPONSE_CODE% after %DURATION% ms" }

clusters:
- name: outrigger
  type: STRICT_DNS
  load_assignment: { cluster_name: outrigger, endpoints: [ { lb_endpoints: [ { endpoint: { address: { socket_address: { address: «${host(endpoints.otlp_grpc)}», port_value: «${port(endpoints.otlp_grpc)}» } } } } ] } ] }
  typed_extension_protocol_options:
    envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
      "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
      explicit_http_config: { http2_protocol_options: {} }`,
  },
  {
    name: 'Fluent Bit',
    collects: true,
    text: (endpoints) => `pipeline:
  outputs:
    - name: opentelemetry
      match: '*'
      host: «${host(endpoints.otlp_http)}»
      port: «${port(endpoints.otlp_http)}»
      logs_uri: ${path(endpoints.otlp_http)}/v1/logs${endpoints.has_credentials ? '\n      header: Authorization Bearer «TOKEN»' : ''}${endpoints.otlp_http.startsWith('https') ? '\n      tls: on' : ''}`,
  },
  {
    name: 'Loki',
    collects: true,
    text: (endpoints) => `// Grafana Alloy. Other clients take the same URL.
loki.write "outrigger" {
  endpoint {
    url = "«${endpoints.otlp_http}»/loki/api/v1/push"${token(endpoints, '\n    bearer_token = "«TOKEN»"')}
  }
}`,
  },
  {
    name: 'OTel Collector',
    collects: true,
    text: (endpoints) => `exporters:
  otlphttp/outrigger:
    endpoint: «${endpoints.otlp_http}»${endpoints.has_credentials ? '\n    headers: { authorization: "Bearer «TOKEN»" }' : ''}

service:
  pipelines:
    logs: { receivers: [«otlp»], exporters: [otlphttp/outrigger] }
    traces: { receivers: [«otlp»], exporters: [otlphttp/outrigger] }`,
  },
  {
    name: 'Prometheus',
    collects: true,
    text: () => `# prometheus.yml
scrape_configs:
  - job_name: «node»
    static_configs: [{ targets: ["«localhost:9100»"] }]

# outrigger.yaml; then restart Outrigger
collector:
  scrape: { files: [prometheus.yml] }`,
  },
  {
    name: 'syslog',
    collects: true,
    text: (endpoints) => `# outrigger.yaml; then restart Outrigger
collector:
  syslog: [{ protocol: tcp, listen: "0.0.0.0:5514", allow: [«10.0.0.0/8»] }]

# /etc/rsyslog.d/outrigger.conf
action(type="omfwd" target="«${host(endpoints.otlp_http)}»" port="5514" protocol="tcp" template="RSYSLOG_SyslogProtocol23Format")`,
  },
  {
    name: 'Zipkin',
    collects: true,
    text: (endpoints) => `# The URL for any Zipkin reporter:
«${withPassword(endpoints)}»/api/v2/spans`,
  },
];

/** The text to copy, without the marks. */
export function plainText(marked: string): string {
  return marked.replace(/[«»]/g, '');
}
