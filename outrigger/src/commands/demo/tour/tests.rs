use super::*;

fn text() -> String {
    let opened = Timestamp::parse_rfc3339("2026-12-22T02:00:30Z").unwrap();
    Tour { opened, url: "http://127.0.0.1:7070/" }.text(Incidents::new(&[]))
}

#[test]
fn each_incident_has_links_and_commands_for_its_time() {
    let text = text();
    assert_eq!(text.matches("http://127.0.0.1:7070/ui/services?start=2026-12-22T").count(), 3, "{text}");
    assert_eq!(text.matches("\n  outrigger ").count(), 9, "{text}");
    let wanted = "outrigger traces --start 2026-12-22T02:25:00Z --end 2026-12-22T02:39:00Z 'service:payment status:error kind:server'";
    assert!(text.contains(wanted), "{text}");
}
