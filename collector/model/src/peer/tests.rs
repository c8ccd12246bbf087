use super::*;

#[test]
fn the_host_of_a_url_comes_without_credentials_and_path() {
    assert_eq!(url_host("https://me:secret@pay.example:8443/v1?x=1").as_deref(), Some("pay.example:8443"));
    assert_eq!(url_host("http://pay.example").as_deref(), Some("pay.example"));
    assert_eq!((url_host("/v1"), url_host("http:///v1")), (None, None));
}
