use super::*;

#[test]
fn an_old_node_is_named_with_the_version_that_is_needed() {
    assert_eq!(node_problem("v18.20.4").as_deref(), Some("Node 20.19 or newer (found v18.20.4)"));
    assert_eq!(node_problem("v20.9.0").as_deref(), Some("Node 20.19 or newer (found v20.9.0)"));
    assert_eq!(node_problem("").as_deref(), Some("Node 20.19 or newer (found none)"));
    assert_eq!((node_problem("v20.19.0"), node_problem("v22.1.0")), (None, None));
}

#[test]
fn only_unmet_needs_are_missing() {
    let (met, unmet) = (Need::Machine("a shell", "true"), Need::Machine("a second moon", "false"));
    assert_eq!(missing(&[met, Need::System("sh", "true"), Need::Script("any.sh", "clients")]), None);
    assert_eq!(missing(&[met, unmet]).as_deref(), Some("a second moon"));
}
