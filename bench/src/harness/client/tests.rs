use super::same;

#[test]
fn a_wrong_result_is_reported_with_the_query() {
    let error = same("timeout", &vec![1, 2], &vec![1, 3]).unwrap_err().to_string();
    assert_eq!(error, "wrong answer to timeout: [1, 2] where [1, 3] is right");
    assert!(same("timeout", &1, &1).is_ok());
}
