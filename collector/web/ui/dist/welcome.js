import{Dn as e,Ln as t,Qn as n,Tn as r,Zn as i,ct as a,dt as o,en as s,ft as c,gt as l,jn as u,kn as d,ln as f,lt as p,on as m,pt as h,qn as g,rt as _,ut as v,wn as y,yn as b}from"./shared.js";import{t as x}from"./copy-text.js";import{n as S,r as C,t as w}from"./refused2.js";async function T(e){return t(`/ui/endpoints.json`,{},e)}var E=(e,t)=>e.has_credentials?t:``,D=(e,t=e.otlp_http)=>`export OTEL_EXPORTER_OTLP_ENDPOINT=«${t}»
export OTEL_SERVICE_NAME=«checkout»
${E(e,`export OTEL_EXPORTER_OTLP_HEADERS="authorization=Bearer%20«TOKEN»"
`)}`,O=e=>new URL(e).hostname.replace(/^\[|\]$/g,``),k=e=>new URL(e).port||(e.startsWith(`https`)?`443`:`80`),A=[{name:`curl`,text:e=>`curl «${e.otlp_http}»/v1/logs -H 'content-type: application/json' ${E(e,`-H 'authorization: Bearer «TOKEN»' `)}-d '{
  "resourceLogs": [{
    "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": "«checkout»"}}]},
    "scopeLogs": [{"logRecords": [{"severityText": "ERROR", "body": {"stringValue": "payment timeout after 30s"}}]}]
  }]
}'`},{name:`Go`,text:e=>`${D(e)}
go get go.opentelemetry.io/contrib/exporters/autoexport go.opentelemetry.io/contrib/bridges/otelslog go.opentelemetry.io/otel/sdk/log

exporter, err := autoexport.NewLogExporter(ctx)
provider := log.NewLoggerProvider(log.WithProcessor(log.NewBatchProcessor(exporter)))
slog.SetDefault(otelslog.NewLogger("«checkout»", otelslog.WithLoggerProvider(provider)))`},{name:`Java`,text:e=>`${D(e)}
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
opentelemetry-bootstrap --action=install
opentelemetry-instrument python «server.py»`},{name:`Rust`,text:e=>`${D(e)}
cargo add opentelemetry_sdk opentelemetry-otlp opentelemetry-appender-tracing tracing-subscriber

let exporter = opentelemetry_otlp::LogExporter::builder().with_http().build()?;
let provider = SdkLoggerProvider::builder().with_batch_exporter(exporter).build();
tracing_subscriber::registry().with(OpenTelemetryTracingBridge::new(&provider)).init();`},{name:`Envoy`,collects:!0,text:e=>`access_log:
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
      logs_uri: /v1/logs${e.has_credentials?`
      header: Authorization Bearer «TOKEN»`:``}${e.otlp_http.startsWith(`https`)?`
      tls: on`:``}`},{name:`OTel Collector`,collects:!0,text:e=>`exporters:
  otlphttp/outrigger:
    endpoint: «${e.otlp_http}»${e.has_credentials?`
    headers: { authorization: "Bearer «TOKEN»" }`:``}

service:
  pipelines:
    logs: { receivers: [«otlp»], exporters: [otlphttp/outrigger] }
    traces: { receivers: [«otlp»], exporters: [otlphttp/outrigger] }`}],j=1e3,M=b({en:{title:`Nothing has arrived yet`,then:`Send one record, and it appears here.`,demo:`No service at hand? Run`,another:`Send from another service`,already:`Already collecting`,records:`log records`,spans:`spans`,listening:(e,t)=>`listening on ${e} (gRPC) and ${t} (HTTP)`,since:`page opened`,refused:e=>`${e} ${e===1?`request`:`requests`} refused`,mend:`and how to fix them`,credential:`Senders need a token with the scope ingest:`},ko:{title:`아직 수신한 데이터가 없습니다`,then:`레코드를 하나 보내면 여기에 바로 나타납니다.`,demo:`보낼 서비스가 없다면 실행하세요:`,another:`다른 서비스에서 보내기`,already:`이미 수집 중이라면`,records:`로그 레코드`,spans:`스팬`,listening:(e,t)=>`${e} (gRPC), ${t} (HTTP)에서 수신 대기 중`,since:`페이지 연 시각`,refused:e=>`거부된 요청 ${e}건`,mend:`해결 방법`,credential:`보내는 쪽에는 ingest 권한이 있는 토큰이 필요합니다:`}}),N=Date.now();function P(){l(M().title);let t=u(`endpoints`,T),b=u(`received`,async e=>{let[t,n,r]=await Promise.all([p(e),C(e),c(e)]);return{ledger:t,refused:n,bucket:r,at:Date.now()}}),x=b.value?v(b.value.ledger):new Map,E=b.value?h(x,b.value.bucket):x,D=[...E.values()].reduce((e,t)=>e+t,0),O=g(null);b.value&&(O.current??=D===0),i(()=>{if(b.value?.bucket.is_read_only){y(r(`/ingest`),`replace`);return}if(D>0&&O.current){y(r(a(E),{since:`15m`}),`replace`);return}let e=setTimeout(b.again,j);return()=>clearTimeout(e)},[b.value,b.error]);let k=A.find(e=>e.name===d(`from`))??A.find(e=>e.name===`curl`),P=b.value?S(o(b.value.ledger.accounts),b.value.refused):[],I=e=>new URL(e).port,L=t=>m(`li`,{children:m(`a`,{href:e({from:t.name}),"aria-current":t===k?`true`:void 0,children:t.name})},t.name);return m(n,{children:[m(`div`,{class:`finding`,children:[m(`h1`,{children:D>0?M().another:M().title}),D===0&&m(`p`,{children:[M().then,` `,M().demo,` `,m(`code`,{children:`outrigger demo`})]})]}),m(`div`,{class:`send`,children:[m(`ul`,{class:`from`,children:[A.filter(e=>!e.collects).map(L),m(`li`,{children:m(`small`,{children:M().already})}),A.filter(e=>e.collects).map(L)]}),m(`section`,{children:[t.error&&m(s,{error:t.error,again:t.again}),t.value&&k&&m(F,{marked:k.text(t.value)}),t.value?.has_credentials&&m(`p`,{class:`said`,children:[M().credential,` `,m(`code`,{children:`outrigger token new NAME --scope ingest`})]}),m(`div`,{class:`calm`,children:[m(`p`,{children:[m(`span`,{children:[m(`b`,{children:_(x.get(`logs`)??0)}),` `,M().records]}),m(`span`,{children:[m(`b`,{children:_(x.get(`spans`)??x.get(`traces`)??0)}),` `,M().spans]}),t.value&&m(`span`,{children:M().listening(I(t.value.otlp_grpc),I(t.value.otlp_http))})]}),m(`div`,{}),m(`ol`,{children:[m(`li`,{children:[f(N),`, `,M().since]}),m(`li`,{children:f(b.value?.at??N)})]})]}),P.length>0&&m(`div`,{class:`refused`,children:[m(`h2`,{children:[M().refused(P.reduce((e,t)=>e+t.requests,0)),` `,m(`span`,{children:M().mend})]}),m(w,{causes:P})]})]})]})]})}function F({marked:e}){return m(`div`,{class:`ask`,children:[m(`pre`,{tabIndex:0,children:e.split(/«([^»]*)»/).map((e,t)=>t%2?m(`var`,{children:e},t):e)}),m(x,{value:e.replace(/[«»]/g,``)})]})}export{P as default};