use super::*;

/// Each body stands for two records.
fn count(text: &str, bodies: &[&str], values: &str) -> Option<u64> {
    let bodies: HashMap<String, u64> = bodies.iter().map(|body| ((*body).to_owned(), 2)).collect();
    count_text(text, bodies.iter(), values)
}

#[test]
fn records_with_the_whole_text_are_counted_once() {
    assert_eq!(count("disk", &["disk full", "a disk, a disk", "nothing"], "GET"), Some(4));
    assert_eq!(count("disk full", &["[disk full]", "full disk"], "GET"), Some(2));
}

#[test]
fn a_text_that_the_languages_could_read_differently_is_not_asked() {
    for other in ["Disk", "disk_size", "disks", "édisk"] {
        assert_eq!(count("disk", &["disk full", other], ""), None, "{other}");
    }
    assert_eq!(count("disk", &["disk full"], "Disk.flush"), None);
    assert_eq!(count("disk full", &["disk full", "disk: full"], ""), None);
}

#[test]
fn texts_are_whole_words_of_letters() {
    let body = "user_name sent data, then closed it after 10ms";
    assert_eq!(texts_in(body, 1), ["sent", "data", "then", "closed", "after"]);
    assert_eq!(texts_in(body, 2), ["sent data", "then closed"]);
}
