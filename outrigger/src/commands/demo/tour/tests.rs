use super::*;

fn text(typed_url: Option<&str>) -> String {
    let opened = Timestamp::parse_rfc3339("2026-12-22T02:00:30Z").unwrap();
    Tour { opened, url: "http://127.0.0.1:7070/", typed_url }.text(Incidents::new(&[]))
}

#[test]
fn each_incident_has_links_and_commands_for_its_time() {
    let text = text(None);
    assert_eq!(text.matches("http://127.0.0.1:7070/ui/services?start=2026-12-22T").count(), 3, "{text}");
    assert_eq!(text.matches("\n  outrigger ").count(), 9, "{text}");
    let wanted = "outrigger traces --start 2026-12-22T02:25:00Z --end 2026-12-22T02:39:00Z 'service:payment status:error kind:server'";
    assert!(text.contains(wanted), "{text}");
}

#[test]
fn the_commands_name_a_server_that_was_named() {
    assert!(text(Some("http://10.0.0.1:7070")).contains("02:39:00Z --url 'http://10.0.0.1:7070' "));
}
