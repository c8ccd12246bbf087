use super::*;

#[test]
fn polling_ends_with_the_first_value() {
    let mut polls = 0..;
    assert_eq!(eventually("the third poll", || polls.next().filter(|poll| *poll >= 2)), 2);
    assert_eq!(polls.next(), Some(3));
}

#[test]
fn a_timeout_names_the_condition_and_the_last_error() {
    let state = Err::<(), _>("2 parts").into_value().unwrap_err();
    let panic = std::panic::catch_unwind(|| next_pause(DEADLINE * 2, "the parts are merged", &state)).unwrap_err();
    let expected = "timed out after 240 s waiting until the parts are merged; last result: \"2 parts\"";
    assert_eq!(panic.downcast_ref::<String>().unwrap(), expected);
}
