use super::*;

#[test]
fn a_response_with_too_many_exemplars_keeps_the_outliers_of_all_its_times() {
    let exemplar = |(time_ms, value)| model::Exemplar { time_ms, value, labels: LabelSet::default() };
    let all = (0..).zip([1.0, 9.0, 2.0, 1.0, 1.0, 3.0, 0.5]).map(exemplar).collect();
    let mut found = ExemplarsBySeries::from([(LabelSet::default(), all)]);
    assert!(!keep_largest(&mut found, 7));
    assert!(keep_largest(&mut found, 3));
    assert_eq!(found[&LabelSet::default()], [(1, 9.0), (5, 3.0), (6, 0.5)].map(exemplar));
}
