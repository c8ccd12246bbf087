use super::*;
use crate::holder::Identity;

#[test]
fn a_sign_in_returns_into_the_page_and_nowhere_else() {
    let link = "/ui/logs?q=a%20b%2F..%5C&next=//x/../y#top";
    assert_eq!(inside_page(link), link);
    assert_eq!(inside_page(&format!("/ui/logs?q={}", "a".repeat(5_000))), "/ui/logs");
    for address in [
        "",
        "https://evil.example/ui/",
        "//evil.example/ui/",
        "/\\evil.example",
        "/ui/..//evil.example",
        "/ui/%2e%2E/api/v1/logs/export",
        "/ui/..\\api",
        "/ui/\r\nset-cookie: a=b",
        "/ui/.\t./api",
    ] {
        assert_eq!(inside_page(address), PAGE, "{address}");
    }
}

#[test]
fn the_groups_of_a_person_without_a_role_fit_into_a_cookie() {
    let groups = (0..500).map(|number| format!("\"결제\" {number}")).collect();
    let failure = json!(SignInFailure::no_role(Identity { name: "\"".repeat(256), groups, ..Identity::default() }));
    assert!(failure.to_string().len() <= COOKIE_TEXT_BYTES_MAX);
    assert_eq!(failure["more_groups"], 500 - failure["groups"].as_array().unwrap().len());
}
