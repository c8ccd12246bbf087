use super::*;
use crate::config::OidcConfig;
use crate::id_token::resolve_identity;
use serde_json::{Value, json};

/// Checks what a person with these claims may do for the tenants `shop` and `bank`.
#[track_caller]
fn check(groups_claim: &str, sources: &[Value], want: &str) {
    let roles = json!([
        { "groups": ["shop"], "scopes": ["query", "queue"], "tenants": ["shop"] },
        { "groups": ["audit"], "emails": ["@example.com", "lee@partner.example"], "scopes": ["query"], "tenants": ["*"] },
    ]);
    let config: OidcConfig = serde_json::from_value(json!({ "groups_claim": groups_claim, "roles": roles })).unwrap();
    let sources = [sources, &[json!({ "sub": "7" })]].concat();
    let rights = Rights::for_person(&resolve_identity(&sources, &config).unwrap(), &config.roles);
    let got = ["shop", "bank"].map(|tenant| {
        let scopes = rights.scopes_for(&tenant.parse().unwrap()).unwrap_or_default();
        scopes.iter().map(Scope::name).collect::<Vec<_>>().join("+")
    });
    assert_eq!(format!("{}: {}", rights.name, got.join(" / ")), want);
}

#[test]
fn roles_add_up_for_each_tenant_and_never_across_tenants() {
    check("groups", &[json!({ "groups": ["shop", "audit"] })], "7: query+queue / query");
    check("groups", &[json!({ "groups": "shop", "preferred_username": "kim" })], "kim: query+queue / ");
    check("groups", &[json!({ "groups": ["Shop", "shopping", 1] })], "7:  / ");
}

#[test]
fn groups_are_found_by_name_or_path_however_many_there_are() {
    check("realm_access.roles", &[json!({ "realm_access": { "roles": ["audit"] } })], "7: query / query");
    check("https://a.example/g", &[json!({}), json!({ "https://a.example/g": ["audit"] })], "7: query / query");
    let many: Vec<String> = (0..5_000).map(|number| format!("team-{number}")).chain(["audit".to_owned()]).collect();
    check("groups", &[json!({ "groups": many })], "7: query / query");
}

#[test]
fn an_address_counts_only_whole_and_verified() {
    let verified = |email: &str| [json!({ "email": email, "email_verified": true })];
    check("groups", &verified("Kim@Example.com"), "Kim@Example.com: query / query");
    check("groups", &verified("lee@partner.example"), "lee@partner.example: query / query");
    for email in ["kim@notexample.com", "kim@example.com.evil.example", "a@example.com@evil", "klee@partner.example"] {
        check("groups", &verified(email), &format!("{email}:  / "));
    }
    check("groups", &[json!({ "email": "kim@example.com", "email_verified": false })], "7:  / ");
    check("groups", &[json!({ "email": "kim@example.com" }), json!({ "email_verified": true })], "7:  / ");
    let after = |id_token: Value, email: &str| [&[id_token][..], &verified(email)].concat();
    let unmarked = json!({ "email": "kim@example.com" });
    let kim = "kim@example.com";
    check("groups", &after(unmarked.clone(), kim), "kim@example.com: query / query");
    check("groups", &after(unmarked, "kim@evil.example"), "kim@evil.example:  / ");
    check("groups", &after(json!({ "email": kim, "email_verified": false }), kim), "7:  / ");
}
