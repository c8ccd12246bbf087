use super::*;
use http::{Method, Request};
use http_body_util::BodyExt;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tower_service::Service;

#[derive(Serialize, Deserialize, JsonSchema)]
struct Paging {
    /// Most items.
    limit: Option<bool>,
    from: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct Item {
    /// Null at the end.
    next: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    paging: Option<Paging>,
}

fn table() -> Routes<()> {
    let mut routes = Routes::new(Scope::Query);
    let example = Example { name: "last", target: "/items/7", body: None, respond: r#"{"next":null}"# };
    let get = Operation::get("/items/{id}", "One item").path_parameter("id", "Its number.").query::<Paging>();
    let get = get.json::<Item>(200, "The item.").examples(&[example]).text(200, "text/csv", "Or a line.");
    routes.add(get.errors(&[404]), async || "got");
    routes.add(Operation::put("/items/{id}", "Sets it").needs(Scope::Admin).body::<Item>(), async || "put");
    routes.add(Operation::get("/items/count", "Counts them").open(), async || "count");
    routes.describe(Operation::get("/files/{*name}", "Answered elsewhere"));
    routes.add_document("/openapi.json", document);
    routes
}

fn document() -> Value {
    Document { title: "Items", description: "", error_description: "Why not." }
        .generate::<String>(&table().into_operations())
}

async fn ask(method: Method, path: &str) -> (u16, String) {
    let request = Request::builder().method(method).uri(path).body(axum::body::Body::empty()).unwrap();
    let (head, body) = table().into_router(&()).call(request).await.unwrap().into_parts();
    (head.status.as_u16(), String::from_utf8(body.collect().await.unwrap().to_bytes().to_vec()).unwrap())
}

#[tokio::test]
async fn one_declaration_gives_the_route_and_its_documentation() {
    assert_eq!(ask(Method::GET, "/items/7").await, (200, "got".to_owned()));
    assert_eq!(ask(Method::PUT, "/items/7").await, (200, "put".to_owned()));
    assert_eq!(ask(Method::POST, "/items/7").await.0, 405);
    assert_eq!(ask(Method::GET, "/files/a").await.0, 404);
    let served: Value = serde_json::from_str(&ask(Method::GET, "/openapi.json").await.1).unwrap();
    let paths: Vec<&String> = served["paths"].as_object().unwrap().keys().collect();
    assert_eq!(paths, ["/files/{name}", "/items/count", "/items/{id}", "/openapi.json"]);
    let error = json!({ "$ref": "#/components/responses/Error" });
    let want = json!({
        "summary": "One item",
        "security": [{ "token": ["query"] }, {}],
        "parameters": [
            { "name": "id", "in": "path", "required": true, "description": "Its number.", "schema": { "type": "string" } },
            { "name": "from", "in": "query", "required": true, "schema": { "type": "string" } },
            { "name": "limit", "in": "query", "required": false, "description": "Most items.", "schema": { "type": "boolean" } },
        ],
        "responses": {
            "200": {
                "description": "The item. Or a line.",
                "content": {
                    "application/json": {
                        "schema": { "$ref": "#/components/schemas/Item" },
                        "examples": { "last": { "x-target": "/items/7", "value": { "next": null } } },
                    },
                    "text/csv": { "schema": { "type": "string" } },
                },
            },
            "401": error, "403": error, "404": error,
        },
    });
    assert_eq!(served["paths"]["/items/{id}"]["get"], want);
}

#[test]
fn a_response_field_is_either_nullable_or_optional_and_a_request_field_is_both() {
    let document = document();
    let want = json!({
        "type": "object",
        "required": ["next"],
        "properties": {
            "next": { "description": "Null at the end.", "type": ["string", "null"] },
            "note": { "type": "string" },
            "paging": { "$ref": "#/components/schemas/Paging" },
        },
    });
    assert_eq!(document["components"]["schemas"]["Item"], want);
    let body = &document["paths"]["/items/{id}"]["put"]["requestBody"]["content"][JSON]["schema"];
    assert_eq!((&body["required"], &body["properties"]["note"]["type"]), (&Value::Null, &json!(["string", "null"])));
}

#[test]
fn a_request_needs_the_access_of_its_operation_and_an_undeclared_path_has_none() {
    let operations = table().into_operations();
    let check =
        |method: Method, path: &str, want| assert_eq!(required_access(&operations, &method, path), want, "{path}");
    check(Method::GET, "/items/7", Some(Access::Needs(Scope::Query)));
    check(Method::PUT, "/items/7", Some(Access::Needs(Scope::Admin)));
    check(Method::POST, "/items/7", Some(Access::Needs(Scope::Query)));
    check(Method::GET, "/items/count", Some(Access::Open));
    check(Method::GET, "/files/a/b", Some(Access::Needs(Scope::Query)));
    for path in ["", "/items", "/items/", "/items/7/", "/items/7/8", "/ITEMS/7", "/files/", "/files"] {
        check(Method::GET, path, None);
    }
}
