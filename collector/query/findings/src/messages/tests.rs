use super::*;
use testkit::spans::span;

#[test]
fn a_message_shows_what_never_varies_and_leaves_out_the_rest() {
    let say = |text: &str| span("pay", text, (1, 1, 0), 0, 0);
    let shape = Splitter::new().split("charge 7 failed: error 500").unwrap().shape.to_owned();
    let both = [say("charge 7 failed: error 500"), say("charge 8 failed: error 500"), say("of another shape")];
    assert_eq!(with_shared_variables(&shape, &both), "charge … failed: error 500");
    assert_eq!(with_shared_variables(&shape, &both[..1]), "charge 7 failed: error 500");
    assert_eq!(with_shared_variables(&shape, &[]), "charge … failed: error …");
}
