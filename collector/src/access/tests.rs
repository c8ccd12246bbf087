use super::*;
use crate::whole_body::response_json;
use http::Request;

fn required_access(table: fn(&Method, &str) -> Access, path: &str) -> Access {
    table(&Method::GET, path)
}

#[test]
fn health_and_the_page_ask_for_nothing_and_data_asks_for_a_scope() {
    for path in ["/", "/graph", "/ui/", "/ui/logs", "/ui/index.js", "/healthz", "/readyz", "/api/v1/openapi.json"] {
        assert_eq!(required_access(web, path), Access::Open, "{path}");
    }
    let pages = ["/api/v1/ingest", "/api/v1/collectors"];
    for path in ["/api/v1/logs/search", "/api/v1/logs/query", "/api/v1/logs/histogram"].into_iter().chain(pages) {
        assert_eq!(required_access(web, path), Access::Needs(Scope::Query), "{path}");
    }
    assert_eq!(required_access(web, "/metrics"), Access::Needs(Scope::Admin), "it names all tenants");
    assert_eq!(required_access(web, "/api/v1/logs/delete"), Access::Needs(Scope::Admin), "who searches may not delete");
    assert_eq!(required_access(otlp, "/v1/logs"), Access::Needs(Scope::Ingest));
    assert_eq!(required_access(otlp, "/grpc.health.v1.Health/Check"), Access::Open);
}

#[test]
fn a_path_that_nobody_declared_is_closed_even_beside_a_declared_one() {
    for path in ["/api/v1/logs/search/", "/api/v1/logs/deleted", "/METRICS", "/healthz/x", "/metrics/x", ""] {
        assert_eq!(required_access(web, path), Access::Denied, "{path}");
    }
}

#[test]
fn every_operation_needs_the_scope_of_its_data() {
    let document = crate::openapi_document();
    for (path, operations) in document["paths"].as_object().unwrap() {
        let is_under = |prefixes: &[&str]| prefixes.iter().any(|prefix| path.starts_with(prefix));
        let want = match path.as_str() {
            "/api/v1/openapi.json" => Access::Open,
            _ if is_under(&["/api/v1/session"]) => Access::Open,
            _ if is_under(&["/api/v1/caches"]) => Access::Needs(Scope::Cache),
            _ if is_under(&["/api/v1/queues"]) => Access::Needs(Scope::Queue),
            // These delete records, or show data of all tenants.
            "/api/v1/logs/delete" | "/api/v1/spans/delete" | "/api/v1/backup" => Access::Needs(Scope::Admin),
            "/api/v1/incidents/delete" | "/api/v1/expiry" | "/api/v1/expiry/confirm" => Access::Needs(Scope::Admin),
            _ if path == "/api/v1/metrics/delete" || path.contains("/admin/") => Access::Needs(Scope::Admin),
            "/api/v1/dashboards/show" | "/api/v1/dashboards/export" => Access::Needs(Scope::Query),
            _ if is_under(&["/api/v1/dashboards/"]) => Access::Needs(Scope::Edit),
            _ if is_under(&["/api/v1/ingest/rules/saved/"]) => Access::Needs(Scope::Admin),
            "/api/v1/marks" => Access::Needs(Scope::Ingest),
            // It saves nothing.
            "/api/v1/rules/saved/preview" => Access::Needs(Scope::Query),
            "/api/v1/alerts/test" | "/api/v1/slos/add" | "/api/v1/slos/remove" => Access::Needs(Scope::Alerts),
            _ if is_under(&["/api/v1/forward", "/api/v1/alerts/"]) => Access::Needs(Scope::Admin),
            _ if is_under(&[
                "/api/v1/silences/",
                "/api/v1/rules/saved/",
                "/api/v1/incidents/",
                "/api/v1/exceptions/",
            ]) =>
            {
                Access::Needs(Scope::Alerts)
            }
            _ => Access::Needs(Scope::Query),
        };
        let methods = operations.as_object().unwrap().keys().map(|method| method.to_uppercase().parse().unwrap());
        for method in methods.chain([Method::HEAD, Method::PATCH]) {
            let is_changed_view = path == "/api/v1/views" && [Method::POST, Method::DELETE].contains(&method);
            let want = if is_changed_view { Access::Needs(Scope::Edit) } else { want };
            assert_eq!(web(&method, &path.replace(['{', '}'], "")), want, "{method} {path}");
        }
    }
}

#[track_caller]
fn check(refusal: Refusal, status: u16, class: &str) {
    let (parts, ()) = Request::get("/x").body(()).unwrap().into_parts();
    let response = refuse_on_web(&refusal, &parts);
    assert_eq!(response.status(), status, "{refusal:?}");
    assert_eq!(response.headers().contains_key(WWW_AUTHENTICATE), status == 401);
    let body = response_json(response);
    assert_eq!(body["error"]["class"], class, "{body}");
    assert!(body["error"]["message"].as_str().is_some_and(|message| message.len() > 10), "{body}");
}

#[test]
fn a_refusal_reads_like_every_other_error_of_the_api() {
    check(Refusal::NoCredential, 401, "forbidden");
    check(Refusal::Scope(Scope::Query), 403, "forbidden");
    check(Refusal::Path, 400, "invalid");
    check(Refusal::Internal, 500, "internal");
    check(Refusal::Closed, 404, "not_found");
}

#[test]
fn otlp_over_http_needs_the_same_scope_on_the_port_of_the_api() {
    for path in ["/v1/logs", "/v1/traces", "/v1/metrics", "/otlp/v1/logs", "/api/v1/otlp/v1/metrics"] {
        assert_eq!(web(&Method::POST, path), otlp(&Method::POST, path), "{path}");
    }
}

#[test]
fn grpc_and_otlp_below_another_path_hear_where_to_go() {
    let refuse = |path: &str, content_type: &str| {
        let request = Request::post(path).header(CONTENT_TYPE, content_type).body(()).unwrap();
        refuse_on_web(&Refusal::Closed, &request.into_parts().0)
    };
    for path in ["/outrigger/v1/logs", "/ui-proxy/v1/traces", "/v1/metrics/v1/metrics"] {
        let response = refuse(path, "application/json");
        assert_eq!(response.status(), 404);
        let message = response_json(response)["error"]["message"].to_string();
        assert!(message.contains("4317") && message.contains("4318"), "{path}: {message}");
    }
    let response = refuse("/opentelemetry.proto.collector.logs.v1.LogsService/Export", "application/grpc");
    assert_eq!((response.status().as_u16(), response.headers()["grpc-status"].to_str().unwrap()), (200, "12"));
    assert!(response.headers()["grpc-message"].to_str().unwrap().contains("4317"));
    assert!(
        response_json(refuse("/v1/log", "application/json"))["error"]["message"].to_string().contains("unknown path")
    );
    for (path, advice) in [
        ("/loki/loki/api/v1/push", "append that path"),
        ("/_bulk", "/elasticsearch"),
        ("/loki/loki/api/v1/labels", "must not end in"),
        ("/api/echo", "/tempo"),
    ] {
        assert!(
            response_json(refuse(path, "application/json"))["error"]["message"].to_string().contains(advice),
            "{path}"
        );
    }
}
