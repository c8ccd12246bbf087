use super::*;
use rules::{External, RuleFile};

#[test]
fn a_state_is_read_back_and_no_cut_or_flipped_byte_panics() {
    let (interval, text) = (Duration::from_secs(7), "groups: [{name: g, rules: [{alert: A, expr: 'up ==='}]}]");
    let mut rules = RuleSet::default();
    rules.replace(vec![RuleFile::parse("r.yml", text, interval)], &External::default());
    rules.groups()[0].note_duration(Duration::from_millis(3));
    let files =
        vec![("r.yml".to_owned(), Ok(text.to_owned())), ("gone.yml".to_owned(), Err("no such file".to_owned()))];
    let bytes = encode(interval, &files, &[(&TenantName::default_tenant(), &rules)]);
    let published = Published::decode(&bytes).unwrap();
    assert_eq!((published.interval, &published.files), (interval, &files));
    rules.groups()[0].note_duration(Duration::ZERO);
    let views = published.tenants[0].2.views_of(&rules);
    assert!(views[0].took == Duration::from_millis(3) && views[0].rules[0].error.is_some());
    for place in 1..bytes.len() {
        assert!(Published::decode(&bytes[..place]).is_none());
        let mut flipped = bytes.to_vec();
        flipped[place] ^= 0xff;
        drop(Published::decode(&flipped));
    }
}
