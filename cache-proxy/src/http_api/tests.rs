use super::values::key_from_path;
use super::*;

#[test]
fn a_path_stands_for_a_key_with_its_namespace() {
    assert_eq!(key_from_path("/v1/cache/user/7").unwrap(), b"user:7");
    assert_eq!(key_from_path("/v1/cache/user/a%20b/c%3a%ff").unwrap(), b"user:a b/c:\xff");
    for path in ["/v1/cache/", "/v1/cache/user", "/v1/cache/user/", "/v1/cache//7"] {
        assert_eq!(key_from_path(path), None, "{path}");
    }
}

#[test]
fn an_invalid_escape_stays_as_it_is() {
    assert_eq!(key_from_path("/v1/cache/100%/%zz%41").unwrap(), b"100%:%zzA");
}

#[test]
fn every_documented_path_but_the_document_needs_the_scope_cache() {
    let document = document();
    let paths = document["paths"].as_object().unwrap();
    assert_eq!(paths.len(), 11);
    for path in paths.keys() {
        let wanted = if path == "/v1/openapi.json" { Access::Open } else { Access::Needs(Scope::Cache) };
        assert_eq!(access(&Method::GET, path), Some(wanted), "{path}");
    }
    assert_eq!(document["components"]["schemas"]["Stats"]["properties"]["hits"]["type"], "integer");
    assert_eq!(testkit::openapi::naming_errors(&document), [""; 0]);
}
