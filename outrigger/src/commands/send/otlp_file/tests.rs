use super::*;

#[test]
fn records_are_counted_however_deep_their_values_are() {
    let mut body = r#"{"intValue":1}"#.to_owned();
    for _ in 0..50 {
        body = format!(r#"{{"kvlistValue":{{"values":[{{"key":"k","value":{body}}}]}}}}"#);
    }
    let request = format!(r#"{{"resourceLogs":[{{"scopeLogs":[{{"logRecords":[ {{"body":{body}}}, {{}} ]}}]}}]}}"#);
    let request: &RawValue = serde_json::from_str(&request).unwrap();
    assert_eq!(count_records(request, SIGNALS[0].keys), 2);
}
