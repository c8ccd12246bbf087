import{Bt as e,Ct as t,Ht as n,Sn as r,St as i,Ut as a,Vt as o,X as s,Y as c,Z as l,an as u,at as d,cn as f,i as p,mt as m,nn as h,rn as g,st as _,t as v,vn as y,wt as b,xn as x,xt as S}from"./shared.js";var C=(e,t)=>e.has_credentials?t:``,w=(e,t=e.otlp_http)=>`export OTEL_EXPORTER_OTLP_ENDPOINT=«${t}»
export OTEL_SERVICE_NAME=«checkout»
${C(e,`export OTEL_EXPORTER_OTLP_HEADERS="authorization=Bearer%20«TOKEN»"
`)}`,T=e=>new URL(e).hostname.replace(/^\[|\]$/g,``),E=e=>new URL(e).port||(e.startsWith(`https`)?`443`:`80`),D=[{name:`curl`,text:e=>`curl «${e.otlp_http}»/v1/logs -H 'content-type: application/json' ${C(e,`-H 'authorization: Bearer «TOKEN»' `)}-d '{
  "resourceLogs": [{
    "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": "«checkout»"}}]},
    "scopeLogs": [{"logRecords": [{"severityText": "ERROR", "body": {"stringValue": "payment timeout after 30s"}}]}]
  }]
}'`},{name:`Go`,text:e=>`${w(e)}
go get go.opentelemetry.io/contrib/exporters/autoexport go.opentelemetry.io/contrib/bridges/otelslog go.opentelemetry.io/otel/sdk/log

exporter, err := autoexport.NewLogExporter(ctx)
provider := log.NewLoggerProvider(log.WithProcessor(log.NewBatchProcessor(exporter)))
slog.SetDefault(otelslog.NewLogger("«checkout»", otelslog.WithLoggerProvider(provider)))`},{name:`Java`,text:e=>`${w(e)}
curl -LO https://github.com/open-telemetry/opentelemetry-java-instrumentation/releases/latest/download/opentelemetry-javaagent.jar
java -javaagent:opentelemetry-javaagent.jar -jar «server.jar»`},{name:`.NET`,text:e=>`${w(e,e.otlp_grpc)}
dotnet add package OpenTelemetry.Extensions.Hosting
dotnet add package OpenTelemetry.Exporter.OpenTelemetryProtocol

builder.Services.AddOpenTelemetry().UseOtlpExporter();`},{name:`Node.js`,text:e=>`${w(e)}export OTEL_LOGS_EXPORTER=otlp

npm install @opentelemetry/api @opentelemetry/auto-instrumentations-node
node --require @opentelemetry/auto-instrumentations-node/register «server.js»

# An ES module (import) also needs the loader hook, or its spans have no routes:
node --experimental-loader=@opentelemetry/instrumentation/hook.mjs \\
  --require @opentelemetry/auto-instrumentations-node/register «server.mjs»`},{name:`Python`,text:e=>`${w(e)}export OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf
export OTEL_PYTHON_LOGGING_AUTO_INSTRUMENTATION_ENABLED=true

pip install opentelemetry-distro opentelemetry-exporter-otlp
opentelemetry-bootstrap --action=install
opentelemetry-instrument python «server.py»`},{name:`Rust`,text:e=>`${w(e)}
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
  load_assignment: { cluster_name: outrigger, endpoints: [ { lb_endpoints: [ { endpoint: { address: { socket_address: { address: «${T(e.otlp_grpc)}», port_value: «${E(e.otlp_grpc)}» } } } } ] } ] }
  typed_extension_protocol_options:
    envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
      "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
      explicit_http_config: { http2_protocol_options: {} }`},{name:`Fluent Bit`,collects:!0,text:e=>`pipeline:
  outputs:
    - name: opentelemetry
      match: '*'
      host: «${T(e.otlp_http)}»
      port: «${E(e.otlp_http)}»
      logs_uri: /v1/logs${e.has_credentials?`
      header: Authorization Bearer «TOKEN»`:``}${e.otlp_http.startsWith(`https`)?`
      tls: on`:``}`},{name:`OTel Collector`,collects:!0,text:e=>`exporters:
  otlphttp/outrigger:
    endpoint: «${e.otlp_http}»${e.has_credentials?`
    headers: { authorization: "Bearer «TOKEN»" }`:``}

service:
  pipelines:
    logs: { receivers: [«otlp»], exporters: [otlphttp/outrigger] }
    traces: { receivers: [«otlp»], exporters: [otlphttp/outrigger] }`}],O=1e3,k=u({en:{title:`Nothing has arrived yet`,then:`Send one record, and it appears here.`,demo:`No service at hand? Run`,another:`Send from another service`,already:`Already collecting`,records:`log records`,spans:`spans`,listening:(e,t)=>`listening on ${e} (gRPC) and ${t} (HTTP)`,since:`page opened`,refused:e=>`${e} ${e===1?`request`:`requests`} refused`,mend:`and how to fix them`,credential:`Senders need a token with the scope ingest:`},ko:{title:`아직 도착한 데이터가 없습니다`,then:`레코드를 하나 보내면 여기에 바로 나타납니다.`,demo:`보낼 서비스가 없다면 실행하세요:`,another:`다른 서비스에서 보내기`,already:`이미 수집 중이라면`,records:`로그 레코드`,spans:`스팬`,listening:(e,t)=>`${e} (gRPC), ${t} (HTTP)에서 받는 중`,since:`페이지 연 시각`,refused:e=>`거부된 요청 ${e}건`,mend:`해결 방법`,credential:`보내는 쪽에는 ingest 권한이 있는 토큰이 필요합니다:`}}),A=Date.now();function j(){d(k().title);let u=f(`endpoints`,v),p=f(`received`,async e=>{let[t,n]=await Promise.all([i(e),l(e)]);return{ledger:t,refused:n,at:Date.now()}}),C=p.value?t(p.value.ledger):new Map,w=[...C.values()].reduce((e,t)=>e+t,0),T=y(null);p.value&&(T.current??=w===0),x(()=>{if(w>0&&T.current){e(o(S(C),{since:`15m`}),`replace`);return}let t=setTimeout(p.again,O);return()=>clearTimeout(t)},[p.value,p.error]);let E=D.find(e=>e.name===a(`from`))??D.find(e=>e.name===`curl`),j=p.value?s(b(p.value.ledger.accounts),p.value.refused):[],N=e=>new URL(e).port,P=e=>g(`li`,{children:g(`a`,{href:n({from:e.name}),"aria-current":e===E?`true`:void 0,children:e.name})},e.name);return g(r,{children:[g(`div`,{class:`finding`,children:[g(`h1`,{children:w>0?k().another:k().title}),w===0&&g(`p`,{children:[k().then,` `,k().demo,` `,g(`code`,{children:`outrigger demo`})]})]}),g(`div`,{class:`send`,children:[g(`ul`,{class:`from`,children:[D.filter(e=>!e.collects).map(P),g(`li`,{children:g(`small`,{children:k().already})}),D.filter(e=>e.collects).map(P)]}),g(`section`,{children:[u.error&&g(h,{error:u.error,again:u.again}),u.value&&E&&g(M,{marked:E.text(u.value)}),u.value?.has_credentials&&g(`p`,{class:`said`,children:[k().credential,` `,g(`code`,{children:`outrigger token new NAME --scope ingest`})]}),g(`div`,{class:`calm`,children:[g(`p`,{children:[g(`span`,{children:[g(`b`,{children:_(C.get(`logs`)??0)}),` `,k().records]}),g(`span`,{children:[g(`b`,{children:_(C.get(`spans`)??C.get(`traces`)??0)}),` `,k().spans]}),u.value&&g(`span`,{children:k().listening(N(u.value.otlp_grpc),N(u.value.otlp_http))})]}),g(`div`,{}),g(`ol`,{children:[g(`li`,{children:[m(A),`, `,k().since]}),g(`li`,{children:m(p.value?.at??A)})]})]}),j.length>0&&g(`div`,{class:`refused`,children:[g(`h2`,{children:[k().refused(j.reduce((e,t)=>e+t.requests,0)),` `,g(`span`,{children:k().mend})]}),g(c,{causes:j})]})]})]})]})}function M({marked:e}){return g(`div`,{class:`ask`,children:[g(`pre`,{tabIndex:0,children:e.split(/«([^»]*)»/).map((e,t)=>t%2?g(`var`,{children:e},t):e)}),g(p,{value:e.replace(/[«»]/g,``)})]})}export{j as default};