//! A field that a translation copies or moves is masked in its new place too.

use super::ways_in::{LOGS, attribute, bulk, file, loki_push, otlp, record_with, syslog_frame, zipkin_span};
use crate::{MaskJob, MaskRule, RequestForm, mask_request};
use serde_json::json;

fn masked(field: &str, form: RequestForm, request: &[u8]) -> String {
    let rule = MaskRule::new(&[], &[field], &[]).unwrap();
    let masked = mask_request(request, &MaskJob::new(form, &[&rule], 1 << 16)).unwrap();
    String::from_utf8_lossy(&masked.message).into_owned()
}

#[track_caller]
fn check(field: &str, form: RequestForm, request: &[u8], kept: &str) {
    assert!(String::from_utf8_lossy(request).contains("quokka"));
    let masked = masked(field, form, request);
    assert!(!masked.contains("quokka") && masked.contains(kept), "{field}: {masked:?}");
}

#[test]
fn the_host_and_the_service_of_a_document_are_masked_in_its_resource() {
    let keys = ["hostname", "HOST", "fromhost", "service", "serviceName", "app", "application", "app-name", "PROGRAM"];
    for key in keys {
        let plain = json!({ key: "quokka", "message": "paid" });
        let shipped = json!({ key: "quokka", "message": "paid", "agent": { "ephemeral_id": "1" } });
        for document in [plain, shipped] {
            let field = key.replace('-', "_");
            check(&field, LOGS, &bulk(&document), "paid");
            check(&field, LOGS, &file(&document.to_string()), "paid");
        }
    }
    check("labels", LOGS, &bulk(&json!({ "kubernetes": { "labels": { "app": "quokka" } }, "msg": "paid" })), "paid");
    check("job", RequestForm::Loki, &loki_push(&json!({ "job": "quokka" }), &json!({})), "paid");
}

#[test]
fn a_resource_that_is_no_copy_stays() {
    let document = json!({ "service": "shop", "app": "till", "user": "shop" });
    for field in ["app", "user"] {
        assert!(masked(field, LOGS, &bulk(&document)).contains("service.name\u{12}\u{6}\n\u{4}shop"), "{field}");
    }
    assert!(masked("message", LOGS, &otlp(record_with("paid", vec![attribute("message", "a")]))).contains("paid"));
}

#[test]
fn the_message_of_a_shipper_and_the_header_of_syslog_are_masked() {
    let access = r#"10.0.0.7 - kim [05/Jan/2027:10:00:00 +0000] "GET /quokka HTTP/1.1" 200 5"#;
    for message in ["quokka paid", access] {
        check("message", LOGS, &bulk(&json!({ "message": message, "fromhost": "web" })), "web");
    }
    check("hostname", RequestForm::Syslog, &syslog_frame("<14>1 - quokka shop - - - paid"), "shop");
    check("app", RequestForm::Syslog, &syslog_frame("<14>1 - web quokka - - - paid"), "web");
    check("message", RequestForm::Syslog, &syslog_frame("<14>1 - web shop - - - quokka"), "shop");
}

#[test]
fn a_field_of_an_access_log_or_of_zipkin_is_masked_in_its_other_place() {
    let access = r#"10.0.0.7 - quokka [05/Jan/2027:10:00:00 +0000] "GET /pay HTTP/1.1" 200 5"#;
    check("remote_user", LOGS, &file(access), "GET /pay");
    check("path", LOGS, &file(r#"[2027-01-05T10:00:00.409Z] "GET /quokka HTTP/1.1" 503 UH 0 19 0 -"#), "503 UH");
    check("error", RequestForm::Zipkin, &zipkin_span("tags", json!({ "error": "no quokka" })), "pay");
}

#[test]
fn a_secret_that_a_pattern_finds_in_an_access_line_is_masked_in_the_fields_of_the_line() {
    let request = file(r#"10.0.0.7 - - [05/Jan/2027:10:00:00 +0000] "GET /members/quokka HTTP/1.1" 200 5"#);
    let rule = MaskRule::new(&[], &[], &["GET /members/([a-z]+) HTTP"]).unwrap();
    let masked = mask_request(&request, &MaskJob::new(LOGS, &[&rule], 1 << 16)).unwrap();
    let masked = String::from_utf8_lossy(&masked.message);
    assert!(!masked.contains("quokka") && masked.contains("remote_addr"), "{masked:?}");
}

#[test]
fn the_fields_of_an_access_line_are_masked_beside_a_status_that_was_sent() {
    let access = r#"10.0.0.7 - quokka [05/Jan/2027:10:00:00 +0000] "GET /pay HTTP/1.1" 200 5"#;
    check("remote_user", LOGS, &bulk(&json!({ "message": access, "fromhost": "web", "status": "info" })), "GET /pay");
}
