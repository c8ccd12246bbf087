use super::*;
use model::ValueKind;

fn typed(keys: &[&str]) -> Vec<TypedKey> {
    keys.iter().map(|key| TypedKey { key: (*key).into(), kind: ValueKind::Str }).collect()
}

#[test]
fn the_first_spelling_of_a_key_keeps_its_column() {
    let spellings = Spellings::default();
    spellings.learn(|| typed(&["User"]));
    spellings.learn(|| panic!("they are known"));
    assert_eq!(spellings.keep(typed(&["user", "zone", "Zone", "User"]), 9), typed(&["zone", "User"]));
    assert_eq!(spellings.keep(typed(&["ZONE", "USER", "Über", "über"]), 9), typed(&["Über"]));
    // What found no place in one part may get a column in another.
    assert_eq!(spellings.keep(typed(&["a", "b", "C"]), 2), typed(&["a", "b"]));
    assert_eq!(spellings.keep(typed(&["c", "C"]), 2), typed(&["c"]));
}

#[test]
fn when_too_many_keys_are_known_those_without_capitals_get_columns() {
    let spellings = Spellings::default();
    let many: Vec<String> = (0..KEYS_MAX).map(|number| format!("Key{number}")).collect();
    spellings.learn(|| typed(&many.iter().map(String::as_str).collect::<Vec<_>>()));
    assert_eq!(spellings.keep(typed(&["New", "new", "key7", "Key7"]), 9), typed(&["new", "Key7"]));
}
