use super::fallback;
use rustix::process::{Resource, getpriority_process, getrlimit};

#[test]
fn the_fallback_forbids_core_dumps() {
    fallback::forbid_core_dumps();
    assert_eq!(getrlimit(Resource::Core).maximum, Some(0));
}

#[test]
fn the_fallback_leaves_the_process_its_priority_and_all_memory() {
    let before = getpriority_process(None).unwrap();
    fallback::disable_huge_pages();
    fallback::lower_thread_priority(before + 1);
    assert_eq!(getpriority_process(None).unwrap(), before);
    assert_eq!((fallback::memory_limit_bytes(), fallback::port_owner(7070)), (None, None));
}

#[test]
fn the_fallback_reports_no_writes() {
    let folder = tempfile::tempdir().unwrap();
    fallback::watch_writes(folder.path());
    std::fs::write(folder.path().join("file"), "text").unwrap();
    assert_eq!(fallback::last_write(&folder.path().join("file")), super::LastWrite::Unknown);
}
