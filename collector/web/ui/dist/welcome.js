import{Ai as e,Br as S,Di as T,Er as E,Hr as w,Lr as a,Mn as o,ar as s,at as c,ct as l,er as u,ft as d,it as f,lt as p,nt as m,oi as h,ot as g,rt as _,si as v,sr as y,st as b,xi as x}from"./shared.js";import{t}from"./copy-text.js";import{t as C}from"./endpoints.js";import{i,n,r,t as D}from"./refused2.js";var O=(e,S)=>e.has_credentials?S:``,k=(e,S=e.otlp_http)=>`export OTEL_EXPORTER_OTLP_ENDPOINT=«${S}»
export OTEL_SERVICE_NAME=«checkout»
${O(e,`export OTEL_EXPORTER_OTLP_HEADERS="authorization=Bearer%20«TOKEN»"
`)}`,A=e=>new URL(e).hostname.replace(/^\[|\]$/g,``),j=e=>new URL(e).port||(e.startsWith(`https`)?`443`:`80`),M=e=>e.otlp_http.replace(`://`,`://${O(e,`outrigger:TOKEN@`)}`),N=e=>M(e)+(e.otlp_http===e.web?`/elasticsearch`:``),P=[{name:`curl`,text:e=>`curl «${e.otlp_http}»/v1/logs -H 'content-type: application/json' ${O(e,`-H 'authorization: Bearer «TOKEN»' `)}-d '{
  "resourceLogs": [{
    "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": "«checkout»"}}]},
    "scopeLogs": [{"logRecords": [{"severityText": "ERROR", "body": {"stringValue": "payment timeout after 30s"}}]}]
  }]
}'`},{name:`files`,text:e=>`export OUTRIGGER_URL=«${e.web}»
${O(e,`export OUTRIGGER_TOKEN_FILE=«token.txt»
`)}
outrigger send «app.log app.log.1.gz»
outrigger send -f «/var/log/nginx/access.log»
journalctl -f -o json | outrigger send -`},{name:`Go`,text:e=>`${k(e)}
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

return http.ListenAndServe("«:8080»", otelhttp.NewHandler(«mux», "«checkout»"))`},{name:`Java`,text:e=>`${k(e)}
curl -LO https://github.com/open-telemetry/opentelemetry-java-instrumentation/releases/latest/download/opentelemetry-javaagent.jar
java -javaagent:opentelemetry-javaagent.jar -jar «server.jar»`},{name:`.NET`,text:e=>`${k(e,e.otlp_grpc)}
dotnet add package OpenTelemetry.Extensions.Hosting
dotnet add package OpenTelemetry.Exporter.OpenTelemetryProtocol

builder.Services.AddOpenTelemetry().UseOtlpExporter();`},{name:`Node.js`,text:e=>`${k(e)}export OTEL_LOGS_EXPORTER=otlp

npm install @opentelemetry/api @opentelemetry/auto-instrumentations-node
node --require @opentelemetry/auto-instrumentations-node/register «server.js»

# An ES module (import) also needs the loader hook, or its spans have no routes:
node --experimental-loader=@opentelemetry/instrumentation/hook.mjs \\
  --require @opentelemetry/auto-instrumentations-node/register «server.mjs»`},{name:`Python`,text:e=>`${k(e)}export OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf
export OTEL_PYTHON_LOG_CORRELATION=true

pip install opentelemetry-distro opentelemetry-exporter-otlp
pip install $(opentelemetry-bootstrap)
opentelemetry-instrument python «server.py»`},{name:`Rust`,text:e=>`${k(e)}
cargo add opentelemetry_sdk opentelemetry-otlp opentelemetry-appender-tracing tracing-subscriber

let exporter = opentelemetry_otlp::LogExporter::builder().with_http().build()?;
let provider = SdkLoggerProvider::builder().with_batch_exporter(exporter).build();
tracing_subscriber::registry().with(OpenTelemetryTracingBridge::new(&provider)).init();`},{name:`Elasticsearch`,collects:!0,text:e=>`# The URL for any client that writes with _bulk:
«${N(e)}»

curl «${N(e)}»/«checkout»/_doc -H 'content-type: application/json' \\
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
  load_assignment: { cluster_name: outrigger, endpoints: [ { lb_endpoints: [ { endpoint: { address: { socket_address: { address: «${A(e.otlp_grpc)}», port_value: «${j(e.otlp_grpc)}» } } } } ] } ] }
  typed_extension_protocol_options:
    envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
      "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
      explicit_http_config: { http2_protocol_options: {} }`},{name:`Fluent Bit`,collects:!0,text:e=>`pipeline:
  outputs:
    - name: opentelemetry
      match: '*'
      host: «${A(e.otlp_http)}»
      port: «${j(e.otlp_http)}»
      logs_uri: ${(e=>new URL(e).pathname.replace(/\/$/,``))(e.otlp_http)}/v1/logs${e.has_credentials?`
      header: Authorization Bearer «TOKEN»`:``}${e.otlp_http.startsWith(`https`)?`
      tls: on`:``}`},{name:`Loki`,collects:!0,text:e=>`// Grafana Alloy. Other clients take the same URL.
loki.write "outrigger" {
  endpoint {
    url = "«${e.otlp_http}»/loki/api/v1/push"${O(e,`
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
action(type="omfwd" target="«${A(e.otlp_http)}»" port="5514" protocol="tcp" template="RSYSLOG_SyslogProtocol23Format")`},{name:`Zipkin`,collects:!0,text:e=>`# The URL for any Zipkin reporter:
«${M(e)}»/api/v2/spans`}],F=1e3,I=v({en:{title:`No data received yet`,then:`Send a log record and it will appear here.`,demo:`For sample data, run`,another:`Add a service`,already:`Existing agents`,files:`Log files`,records:`log records`,spans:`spans`,listening:(e,S)=>`listening on ${e} (gRPC) and ${S} (HTTP)`,since:`page opened`,refused:e=>`${h(e,`request`)} refused`,rejected:e=>`${h(e,`record`)} not stored`,mend:`causes and fixes`,credential:`Senders need a token with the ingest scope:`},ko:{title:`아직 수신한 데이터가 없습니다`,then:`로그를 전송하면 여기에 바로 표시됩니다.`,demo:`샘플 데이터로 시작하려면 실행하세요:`,another:`서비스 추가`,already:`기존 에이전트 연동`,files:`로그 파일`,records:`로그 레코드`,spans:`스팬`,listening:(e,S)=>`${e} (gRPC), ${S} (HTTP)에서 수신 대기 중`,since:`페이지를 연 시각`,refused:e=>`거부된 요청 ${e}건`,rejected:e=>`저장되지 않은 레코드 ${e}건`,mend:`원인과 해결 방법`,credential:`클라이언트에는 ingest 권한이 있는 토큰이 필요합니다:`}}),L=Date.now();function R(){d(I().title);let h=y(`endpoints`,C),v=x(null),t=y(`received`,async e=>{let[S,T,E]=await Promise.all([f(e),r(e),l(e)]),w=_(p(b(S),E));v.current??=w===`/welcome`;let a=v.current?await m(w,e):null;return{ledger:S,refused:T,hasData:w!==`/welcome`,onward:a,at:Date.now()}}),O=t.value?b(t.value.ledger):new Map,k=t.value?.hasData??!1;T(()=>{if(t.value?.onward){a(t.value.onward,`replace`);return}let e=setTimeout(t.again,F);return()=>clearTimeout(e)},[t.value,t.error]);let A=P.find(e=>e.name===w(`from`))??P.find(e=>e.name===`curl`),j=t.value?n(c(t.value.ledger.accounts),t.value.refused):[],M=g(t.value?.ledger.accounts??[]),N=e=>new URL(e).port,R=e=>s(`li`,{children:s(`a`,{href:S({from:e.name}),"aria-current":e===A?`true`:void 0,children:e.name===`files`?I().files:e.name})},e.name);return s(e,{children:[s(`div`,{class:`finding`,children:[s(`h1`,{children:k?I().another:I().title}),!k&&s(`p`,{children:[I().then,` `,I().demo,` `,s(`code`,{children:`outrigger demo`})]})]}),s(`div`,{class:`send`,children:[s(`ul`,{class:`from`,children:[P.filter(e=>!e.collects).map(R),s(`li`,{children:s(`small`,{children:I().already})}),P.filter(e=>e.collects).map(R)]}),s(`section`,{children:[h.error&&s(o,{error:h.error,again:h.again}),h.value&&A&&s(z,{marked:A.text(h.value)}),h.value?.has_credentials&&s(`p`,{class:`remark`,children:[I().credential,` `,s(`code`,{children:`outrigger token new NAME --scope ingest`})]}),s(`div`,{class:`flat-chart`,children:[s(`p`,{children:[s(`span`,{children:[s(`b`,{children:u(O.get(`logs`)??0)}),` `,I().records]}),s(`span`,{children:[s(`b`,{children:u(O.get(`spans`)??O.get(`traces`)??0)}),` `,I().spans]}),h.value&&s(`span`,{children:I().listening(N(h.value.otlp_grpc),N(h.value.otlp_http))})]}),s(`div`,{}),s(`ol`,{children:[s(`li`,{children:[E(L),`, `,I().since]}),s(`li`,{children:E(t.value?.at??L)})]})]}),M.map(([e,S])=>s(`p`,{class:`error-text`,role:`alert`,children:[s(`b`,{children:[I().rejected(u(S)),`: `,i(e)[0],`.`]}),` `,i(e)[1]]},e)),j.length>0&&s(`div`,{class:`refused`,children:[s(`h2`,{children:[I().refused(j.reduce((e,S)=>e+S.requests,0)),` `,s(`span`,{children:I().mend})]}),s(D,{causes:j})]})]})]})]})}function z({marked:e}){return s(`div`,{class:`query-bar`,children:[s(`pre`,{tabIndex:0,children:e.split(/«([^»]*)»/).map((e,S)=>S%2?s(`var`,{children:e},S):e)}),s(t,{value:e.replace(/[«»]/g,``)})]})}export{R as default};