import{Fn as e,Ft as t,Gn as n,Gr as r,It as i,Jr as a,Kn as o,Lt as s,Nt as c,Ot as l,Pt as u,Rt as d,Vt as f,Yn as p,_r as m,fr as h,hr as g,jn as _,pr as v,wn as y,zr as b}from"./shared.js";import{t as x}from"./copy-text.js";import{t as S}from"./endpoints.js";import{n as C,r as w,t as T}from"./refused2.js";var E=(e,t)=>e.has_credentials?t:``,D=(e,t=e.otlp_http)=>`export OTEL_EXPORTER_OTLP_ENDPOINT=«${t}»
export OTEL_SERVICE_NAME=«checkout»
${E(e,`export OTEL_EXPORTER_OTLP_HEADERS="authorization=Bearer%20«TOKEN»"
`)}`,O=e=>new URL(e).hostname.replace(/^\[|\]$/g,``),k=e=>new URL(e).port||(e.startsWith(`https`)?`443`:`80`),A=e=>new URL(e).pathname.replace(/\/$/,``),j=e=>e.otlp_http.replace(`://`,`://${E(e,`outrigger:TOKEN@`)}`),M=e=>j(e)+(e.otlp_http===e.web?`/elasticsearch`:``),N=[{name:`curl`,text:e=>`curl «${e.otlp_http}»/v1/logs -H 'content-type: application/json' ${E(e,`-H 'authorization: Bearer «TOKEN»' `)}-d '{
  "resourceLogs": [{
    "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": "«checkout»"}}]},
    "scopeLogs": [{"logRecords": [{"severityText": "ERROR", "body": {"stringValue": "payment timeout after 30s"}}]}]
  }]
}'`},{name:`files`,text:e=>`export OUTRIGGER_URL=«${e.web}»
${E(e,`export OUTRIGGER_TOKEN_FILE=«token.txt»
`)}
outrigger send «app.log app.log.1.gz»
outrigger send -f «/var/log/nginx/access.log»
journalctl -f -o json | outrigger send -`},{name:`Go`,text:e=>`${D(e)}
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

return http.ListenAndServe("«:8080»", otelhttp.NewHandler(«mux», "«checkout»"))`},{name:`Java`,text:e=>`${D(e)}
curl -LO https://github.com/open-telemetry/opentelemetry-java-instrumentation/releases/latest/download/opentelemetry-javaagent.jar
java -javaagent:opentelemetry-javaagent.jar -jar «server.jar»`},{name:`.NET`,text:e=>`${D(e,e.otlp_grpc)}
dotnet add package OpenTelemetry.Extensions.Hosting
dotnet add package OpenTelemetry.Exporter.OpenTelemetryProtocol

builder.Services.AddOpenTelemetry().UseOtlpExporter();`},{name:`Node.js`,text:e=>`${D(e)}export OTEL_LOGS_EXPORTER=otlp

npm install @opentelemetry/api @opentelemetry/auto-instrumentations-node
node --require @opentelemetry/auto-instrumentations-node/register «server.js»

# An ES module (import) also needs the loader hook, or its spans have no routes:
node --experimental-loader=@opentelemetry/instrumentation/hook.mjs \\
  --require @opentelemetry/auto-instrumentations-node/register «server.mjs»`},{name:`Python`,text:e=>`${D(e)}export OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf
export OTEL_PYTHON_LOGGING_AUTO_INSTRUMENTATION_ENABLED=true

pip install opentelemetry-distro opentelemetry-exporter-otlp
pip install $(opentelemetry-bootstrap)
opentelemetry-instrument python «server.py»`},{name:`Rust`,text:e=>`${D(e)}
cargo add opentelemetry_sdk opentelemetry-otlp opentelemetry-appender-tracing tracing-subscriber

let exporter = opentelemetry_otlp::LogExporter::builder().with_http().build()?;
let provider = SdkLoggerProvider::builder().with_batch_exporter(exporter).build();
tracing_subscriber::registry().with(OpenTelemetryTracingBridge::new(&provider)).init();`},{name:`Elasticsearch`,collects:!0,text:e=>`# The URL for any client that writes with _bulk:
«${M(e)}»

curl «${M(e)}»/«checkout»/_doc -H 'content-type: application/json' \\
  -d '{"log.level": "error", "message": "payment timeout after 30s"}'`},{name:`Envoy`,collects:!0,text:e=>`access_log:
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
  load_assignment: { cluster_name: outrigger, endpoints: [ { lb_endpoints: [ { endpoint: { address: { socket_address: { address: «${O(e.otlp_grpc)}», port_value: «${k(e.otlp_grpc)}» } } } } ] } ] }
  typed_extension_protocol_options:
    envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
      "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
      explicit_http_config: { http2_protocol_options: {} }`},{name:`Fluent Bit`,collects:!0,text:e=>`pipeline:
  outputs:
    - name: opentelemetry
      match: '*'
      host: «${O(e.otlp_http)}»
      port: «${k(e.otlp_http)}»
      logs_uri: ${A(e.otlp_http)}/v1/logs${e.has_credentials?`
      header: Authorization Bearer «TOKEN»`:``}${e.otlp_http.startsWith(`https`)?`
      tls: on`:``}`},{name:`Loki`,collects:!0,text:e=>`// Grafana Alloy. Other clients take the same URL.
loki.write "outrigger" {
  endpoint {
    url = "«${e.otlp_http}»/loki/api/v1/push"${E(e,`
    bearer_token = "«TOKEN»"`)}
  }
}`},{name:`OTel Collector`,collects:!0,text:e=>`exporters:
  otlphttp/outrigger:
    endpoint: «${e.otlp_http}»${e.has_credentials?`
    headers: { authorization: "Bearer «TOKEN»" }`:``}

service:
  pipelines:
    logs: { receivers: [«otlp»], exporters: [otlphttp/outrigger] }
    traces: { receivers: [«otlp»], exporters: [otlphttp/outrigger] }`},{name:`Prometheus`,collects:!0,text:()=>`# prometheus.yml
scrape_configs:
  - job_name: «node»
    static_configs: [{ targets: ["«localhost:9100»"] }]

# outrigger.yaml; then restart Outrigger
collector:
  scrape: { files: [prometheus.yml] }`},{name:`syslog`,collects:!0,text:e=>`# outrigger.yaml; then restart Outrigger
collector:
  syslog: [{ protocol: tcp, listen: "0.0.0.0:5514", allow: [«10.0.0.0/8»] }]

# /etc/rsyslog.d/outrigger.conf
action(type="omfwd" target="«${O(e.otlp_http)}»" port="5514" protocol="tcp" template="RSYSLOG_SyslogProtocol23Format")`},{name:`Zipkin`,collects:!0,text:e=>`# The URL for any Zipkin reporter:
«${j(e)}»/api/v2/spans`}],P=1e3,F=o({en:{title:`No data received yet`,then:`Send a log record and it will appear here.`,demo:`For sample data, run`,another:`Add a service`,already:`Existing agents`,files:`Log files`,records:`log records`,spans:`spans`,listening:(e,t)=>`listening on ${e} (gRPC) and ${t} (HTTP)`,since:`page opened`,refused:e=>`${n(e,`request`)} refused`,mend:`causes and fixes`,credential:`Senders need a token with the ingest scope:`},ko:{title:`아직 수신한 데이터가 없습니다`,then:`로그를 전송하면 여기에 바로 표시됩니다.`,demo:`샘플 데이터로 시작하려면 실행하세요:`,another:`서비스 추가`,already:`기존 에이전트 연동`,files:`로그 파일`,records:`로그 레코드`,spans:`스팬`,listening:(e,t)=>`${e} (gRPC), ${t} (HTTP)에서 수신 대기 중`,since:`페이지를 연 시각`,refused:e=>`거부된 요청 ${e}건`,mend:`원인과 해결 방법`,credential:`클라이언트에는 ingest 권한이 있는 토큰이 필요합니다:`}}),I=Date.now();function L(){f(F().title);let n=p(`endpoints`,S),o=p(`received`,async e=>{let[t,n,r]=await Promise.all([u(e),w(e),s(e)]);return{ledger:t,refused:n,shared:r,at:Date.now()}}),x=o.value?t(o.value.ledger):new Map,E=o.value?d(x,o.value.shared):x,D=[...E.values()].reduce((e,t)=>e+t,0),O=b(null);o.value&&(O.current??=D===0),r(()=>{if(D>0&&O.current){h(v(c(E),{since:`15m`}),`replace`);return}let e=setTimeout(o.again,P);return()=>clearTimeout(e)},[o.value,o.error]);let k=N.find(e=>e.name===m(`from`))??N.find(e=>e.name===`curl`),A=o.value?C(i(o.value.ledger.accounts),o.value.refused):[],j=e=>new URL(e).port,M=e=>_(`li`,{children:_(`a`,{href:g({from:e.name}),"aria-current":e===k?`true`:void 0,children:e.name===`files`?F().files:e.name})},e.name);return _(a,{children:[_(`div`,{class:`finding`,children:[_(`h1`,{children:D>0?F().another:F().title}),D===0&&_(`p`,{children:[F().then,` `,F().demo,` `,_(`code`,{children:`outrigger demo`})]})]}),_(`div`,{class:`send`,children:[_(`ul`,{class:`from`,children:[N.filter(e=>!e.collects).map(M),_(`li`,{children:_(`small`,{children:F().already})}),N.filter(e=>e.collects).map(M)]}),_(`section`,{children:[n.error&&_(y,{error:n.error,again:n.again}),n.value&&k&&_(R,{marked:k.text(n.value)}),n.value?.has_credentials&&_(`p`,{class:`remark`,children:[F().credential,` `,_(`code`,{children:`outrigger token new NAME --scope ingest`})]}),_(`div`,{class:`calm`,children:[_(`p`,{children:[_(`span`,{children:[_(`b`,{children:l(x.get(`logs`)??0)}),` `,F().records]}),_(`span`,{children:[_(`b`,{children:l(x.get(`spans`)??x.get(`traces`)??0)}),` `,F().spans]}),n.value&&_(`span`,{children:F().listening(j(n.value.otlp_grpc),j(n.value.otlp_http))})]}),_(`div`,{}),_(`ol`,{children:[_(`li`,{children:[e(I),`, `,F().since]}),_(`li`,{children:e(o.value?.at??I)})]})]}),A.length>0&&_(`div`,{class:`refused`,children:[_(`h2`,{children:[F().refused(A.reduce((e,t)=>e+t.requests,0)),` `,_(`span`,{children:F().mend})]}),_(T,{causes:A})]})]})]})]})}function R({marked:e}){return _(`div`,{class:`query-bar`,children:[_(`pre`,{tabIndex:0,children:e.split(/«([^»]*)»/).map((e,t)=>t%2?_(`var`,{children:e},t):e)}),_(x,{value:e.replace(/[«»]/g,``)})]})}export{L as default};