use super::*;
use crate::backend::Backend;
use crate::config::CacheProxyConfig;
use crate::config::backend_url::BackendUrl;
use basics::MemoryBudget;

fn router() -> Router {
    let backend = Backend::new(BackendUrl::parse("redis://localhost").unwrap(), &CacheProxyConfig::default(), None);
    Router::new(Multiplexer::new(Arc::new(backend.unwrap()), MemoryBudget::new(0)).0)
}

fn completed(completed: u64) -> QueueStatus {
    QueueStatus { completed, pending: 0, unsent_bytes: 0, reply_bytes: 0, has_long_replies: false }
}

#[test]
fn requests_in_flight_together_use_one_class_of_connection() {
    let mut router = router();
    router.last_sent = Some((Class::Write, 7));
    assert_eq!(router.choose_class(Class::Read, b"", completed(7)), Some(Class::Write), "it must see the write");
    assert_eq!(router.choose_class(Class::Script, b"", completed(7)), None);
    assert_eq!(router.choose_class(Class::Read, b"", completed(8)), Some(Class::Read));
}

#[test]
fn only_the_pipelines_of_a_client_that_mixes_classes_are_scanned() {
    let mut router = router();
    let mixed = b"get b\r\nset a 1\r\n";
    assert_eq!(router.choose_class(Class::Read, mixed, completed(0)), Some(Class::Read));
    router.last_sent = Some((Class::Read, 0));
    assert_eq!(router.choose_class(Class::Write, b"", completed(0)), None);
    assert_eq!(router.choose_class(Class::Read, b"get b\r\n*2\r\n$3\r\nse", completed(1)), Some(Class::Read));
    assert_eq!(router.choose_class(Class::Read, mixed, completed(1)), Some(Class::Write));
}
