use super::*;

#[test]
fn an_old_node_is_named_with_the_version_that_is_needed() {
    assert_eq!(node_problem("v18.20.4").as_deref(), Some("Node 26 or newer (found v18.20.4)"));
    assert_eq!(node_problem("v9.30.0").as_deref(), Some("Node 26 or newer (found v9.30.0)"));
    assert_eq!(node_problem("").as_deref(), Some("Node 26 or newer (found none)"));
    assert_eq!((node_problem("v26.0.0"), node_problem("v27.1.0")), (None, None));
}

#[test]
fn only_unmet_needs_are_missing_and_a_program_is_never_unobtainable() {
    let shell = Need::Machine("a shell", "true");
    let moon = Need::Machine("a second moon", "false");
    let editor = Need::Program("an editor", "false");
    assert_eq!(missing(&[shell, Need::System("sh", "true"), Need::Script("any.sh", "clients")]), None);
    assert_eq!(
        missing(&[shell, editor]),
        Some(MissingNeeds { description: "an editor".into(), is_unobtainable: false })
    );
    let both = MissingNeeds { description: "a second moon, and an editor".into(), is_unobtainable: true };
    assert_eq!(missing(&[editor, moon]), Some(both));
}
