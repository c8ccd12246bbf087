use super::*;

#[test]
fn a_shell_reads_each_word_back_as_it_was() {
    for word in
        ["plain", "", "a b", "it's $HOME `x` \\n !!", "select id\n\tfrom 'a\\b'", "\u{1b}[31m7\u{202e}주문", "*"]
    {
        let printed = shell_word(word);
        assert!(!printed.contains(is_harmful), "{printed:?}");
        let output = std::process::Command::new("bash").arg("-c").arg(format!("printf %s {printed}")).output().unwrap();
        assert_eq!(String::from_utf8(output.stdout).unwrap(), word);
    }
}

#[test]
fn a_word_that_begins_with_a_minus_is_not_taken_for_an_option() {
    let command = FollowUp::new("logs").option("start", "-2h").argument("-debug");
    assert_eq!(command.to_string(), "outrigger logs --start=-2h -- -debug");
}
