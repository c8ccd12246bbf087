use super::*;
use rules::{External, RuleFile};

#[test]
fn a_state_is_read_back_and_no_cut_or_flipped_byte_panics() {
    let interval = Duration::from_secs(7);
    let text = "groups: [{name: g, rules: [{alert: A, expr: 'up ==='}]}]";
    let mut rules = RuleSet::default();
    rules.replace(vec![RuleFile::parse("r.yml", text, interval)], &External::default());
    rules.groups()[0].note_duration(Duration::from_millis(3));
    let files =
        vec![("r.yml".to_owned(), Ok(text.to_owned())), ("gone.yml".to_owned(), Err("no such file".to_owned()))];
    let bytes = encode(interval, &files, &[(&TenantName::default_tenant(), &rules)]);
    let published = PublishedState::decode(&bytes).unwrap();
    assert_eq!((published.interval, &published.files), (interval, &files));
    rules.groups()[0].note_duration(Duration::ZERO);
    let views = published.tenants[0].2.views(&rules);
    assert!(views[0].took == Duration::from_millis(3) && views[0].rules[0].error.is_some());
    for index in 1..bytes.len() {
        assert!(PublishedState::decode(&bytes[..index]).is_none());
        let mut flipped = bytes.to_vec();
        flipped[index] ^= 0xff;
        drop(PublishedState::decode(&flipped));
    }
}
