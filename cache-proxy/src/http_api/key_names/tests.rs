use super::*;

#[track_caller]
fn check(key: &[u8], want: &str) {
    assert_eq!(KeyNames::Escaped.write(key), want);
    assert_eq!(KeyNames::Escaped.read(want), key);
}

#[test]
fn every_key_is_read_back_from_its_escaped_name() {
    check("장바구니:7".as_bytes(), "장바구니:7");
    check(b"\xac\xed\x00\x05t:7\n", r"\xac\xed\x00\x05t:7\x0a");
    check(br"App\Models\xUser\", r"App\Models\xUser\");
    check(br"a\x41", r"a\x5cx41");
    check(b"\\x4\xff", r"\x4\xff");
}
