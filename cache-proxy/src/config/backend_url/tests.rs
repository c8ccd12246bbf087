use super::*;

#[test]
fn a_backend_is_named_as_clients_name_it() {
    let url = BackendUrl::parse("redis://shop:se:cret@cache.example:7000/3").unwrap();
    assert_eq!((url.address.as_str(), url.user.as_str(), url.database), ("cache.example:7000", "shop", 3));
    assert_eq!(url.host, "cache.example");
    assert_eq!(url.password.unwrap().expose(), "se:cret");
    assert_eq!(BackendUrl::parse("redis://localhost").unwrap().address, "localhost:6379");
    for wrong in ["localhost:6379", "http://a", "redis://", "redis://:6379", "redis://a/b"] {
        assert!(BackendUrl::parse(wrong).is_err(), "{wrong}");
    }
}
