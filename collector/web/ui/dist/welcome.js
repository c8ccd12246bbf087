import{An as e,Bt as t,Cn as C,Dt as w,Ft as i,Gn as a,It as o,Jn as s,Lt as c,Mt as l,Nt as u,Pn as d,Pt as f,Rr as p,Wn as m,Wr as h,dr as g,fr as _,gr as v,mr as y,qr as b}from"./shared.js";import{t as x}from"./copy-text.js";import{t as S}from"./endpoints.js";import{n,r,t as T}from"./refused2.js";var E=(e,t)=>e.has_credentials?t:``,D=(e,t=e.otlp_http)=>`export OTEL_EXPORTER_OTLP_ENDPOINT=«${t}»
export OTEL_SERVICE_NAME=«checkout»
${E(e,`export OTEL_EXPORTER_OTLP_HEADERS="authorization=Bearer%20«TOKEN»"
`)}`,O=e=>new URL(e).hostname.replace(/^\[|\]$/g,``),k=e=>new URL(e).port||(e.startsWith(`https`)?`443`:`80`),A=e=>e.otlp_http.replace(`://`,`://${E(e,`outrigger:TOKEN@`)}`),j=e=>A(e)+(e.otlp_http===e.web?`/elasticsearch`:``),M=[{name:`curl`,text:e=>`curl «${e.otlp_http}»/v1/logs -H 'content-type: application/json' ${E(e,`-H 'authorization: Bearer «TOKEN»' `)}-d '{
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
export OTEL_PYTHON_LOG_CORRELATION=true

pip install opentelemetry-distro opentelemetry-exporter-otlp
pip install $(opentelemetry-bootstrap)
opentelemetry-instrument python «server.py»`},{name:`Rust`,text:e=>`${D(e)}
cargo add opentelemetry_sdk opentelemetry-otlp opentelemetry-appender-tracing tracing-subscriber

let exporter = opentelemetry_otlp::LogExporter::builder().with_http().build()?;
let provider = SdkLoggerProvider::builder().with_batch_exporter(exporter).build();
tracing_subscriber::registry().with(OpenTelemetryTracingBridge::new(&provider)).init();`},{name:`Elasticsearch`,collects:!0,text:e=>`# The URL for any client that writes with _bulk:
«${j(e)}»

curl «${j(e)}»/«checkout»/_doc -H 'content-type: application/json' \\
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
      logs_uri: ${(e=>new URL(e).pathname.replace(/\/$/,``))(e.otlp_http)}/v1/logs${e.has_credentials?`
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
«${A(e)}»/api/v2/spans`}],N=1e3,P=a({en:{title:`No data received yet`,then:`Send a log record and it will appear here.`,demo:`For sample data, run`,another:`Add a service`,already:`Existing agents`,files:`Log files`,records:`log records`,spans:`spans`,listening:(e,t)=>`listening on ${e} (gRPC) and ${t} (HTTP)`,since:`page opened`,refused:e=>`${m(e,`request`)} refused`,mend:`causes and fixes`,credential:`Senders need a token with the ingest scope:`},ko:{title:`아직 수신한 데이터가 없습니다`,then:`로그를 전송하면 여기에 바로 표시됩니다.`,demo:`샘플 데이터로 시작하려면 실행하세요:`,another:`서비스 추가`,already:`기존 에이전트 연동`,files:`로그 파일`,records:`로그 레코드`,spans:`스팬`,listening:(e,t)=>`${e} (gRPC), ${t} (HTTP)에서 수신 대기 중`,since:`페이지를 연 시각`,refused:e=>`거부된 요청 ${e}건`,mend:`원인과 해결 방법`,credential:`클라이언트에는 ingest 권한이 있는 토큰이 필요합니다:`}}),F=Date.now();function I(){t(P().title);let a=s(`endpoints`,S),m=s(`received`,async e=>{let[t,C,w]=await Promise.all([u(e),r(e),o(e)]);return{ledger:t,refused:C,shared:w,at:Date.now()}}),x=m.value?f(m.value.ledger):new Map,E=m.value?c(x,m.value.shared):x,D=[...E.values()].reduce((e,t)=>e+t,0),O=p(null);m.value&&(O.current??=D===0),h(()=>{if(D>0&&O.current){g(_(l(E),{since:`15m`}),`replace`);return}let e=setTimeout(m.again,N);return()=>clearTimeout(e)},[m.value,m.error]);let k=M.find(e=>e.name===v(`from`))??M.find(e=>e.name===`curl`),A=m.value?n(i(m.value.ledger.accounts),m.value.refused):[],j=e=>new URL(e).port,I=t=>e(`li`,{children:e(`a`,{href:y({from:t.name}),"aria-current":t===k?`true`:void 0,children:t.name===`files`?P().files:t.name})},t.name);return e(b,{children:[e(`div`,{class:`finding`,children:[e(`h1`,{children:D>0?P().another:P().title}),D===0&&e(`p`,{children:[P().then,` `,P().demo,` `,e(`code`,{children:`outrigger demo`})]})]}),e(`div`,{class:`send`,children:[e(`ul`,{class:`from`,children:[M.filter(e=>!e.collects).map(I),e(`li`,{children:e(`small`,{children:P().already})}),M.filter(e=>e.collects).map(I)]}),e(`section`,{children:[a.error&&e(C,{error:a.error,again:a.again}),a.value&&k&&e(L,{marked:k.text(a.value)}),a.value?.has_credentials&&e(`p`,{class:`remark`,children:[P().credential,` `,e(`code`,{children:`outrigger token new NAME --scope ingest`})]}),e(`div`,{class:`flat-chart`,children:[e(`p`,{children:[e(`span`,{children:[e(`b`,{children:w(x.get(`logs`)??0)}),` `,P().records]}),e(`span`,{children:[e(`b`,{children:w(x.get(`spans`)??x.get(`traces`)??0)}),` `,P().spans]}),a.value&&e(`span`,{children:P().listening(j(a.value.otlp_grpc),j(a.value.otlp_http))})]}),e(`div`,{}),e(`ol`,{children:[e(`li`,{children:[d(F),`, `,P().since]}),e(`li`,{children:d(m.value?.at??F)})]})]}),A.length>0&&e(`div`,{class:`refused`,children:[e(`h2`,{children:[P().refused(A.reduce((e,t)=>e+t.requests,0)),` `,e(`span`,{children:P().mend})]}),e(T,{causes:A})]})]})]})]})}function L({marked:t}){return e(`div`,{class:`query-bar`,children:[e(`pre`,{tabIndex:0,children:t.split(/«([^»]*)»/).map((t,C)=>C%2?e(`var`,{children:t},C):t)}),e(x,{value:t.replace(/[«»]/g,``)})]})}export{I as default};