use super::*;

#[test]
fn the_usual_ports_of_one_host_are_one_collector() {
    for url in ["http://localhost:7070", "http://localhost:4318", "http://127.0.0.1:7070", "http://127.0.0.1:4318"] {
        assert_eq!(collector_name(url), "http://127.0.0.1:4318", "{url}");
    }
    assert_ne!(collector_name("http://localhost:7171"), collector_name("http://localhost:7070"));
}
