use super::*;

#[track_caller]
fn check(address: &str, want: &str) {
    assert_eq!(hide_in_address(address, Hide::NamedLikeSecrets).replace(HIDDEN, "*"), want);
}

#[test]
fn a_label_loses_the_secrets_of_an_address_and_nothing_else() {
    check("redis://:p@ss@cache:6379/0", "redis://*@cache:6379/0");
    check("https://token@shop/a", "https://*@shop/a");
    check("postgres://anna:a/b@db/shop?sslmode=off&password=x", "postgres://*@db/shop?sslmode=off&password=*");
    check("anna:open@tcp(db:3306)/", "*@tcp(db:3306)/");
    check("shop/a?X-Amz-Signature=x&api_key=y&keyspace=z", "shop/a?X-Amz-Signature=*&api_key=*&keyspace=z");
    check("proxy:80/?url=https://anna:open@shop/", "proxy:80/?url=https://*@shop/");
    for plain in ["node:9100", "[::1]:9100", "https://[::1]/@a", "https://blog:443/@anna?page=2&all", ""] {
        check(plain, plain);
    }
}
