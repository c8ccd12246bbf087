use super::*;

fn after_reading(texts: impl IntoIterator<Item = String>) -> Result<Masker, ApiError> {
    let mut masker = Masker::new("", false).unwrap();
    for text in texts {
        masker.collect_text(&text);
    }
    masker.follow_values().map(|()| masker)
}

#[test]
fn a_short_secret_is_masked_wherever_it_is_a_word() {
    let masker = after_reading(["password=abc pwd=letmein token=k7x2 token=opens".to_owned()]).unwrap();
    let masked = masker.text("tried abc, letmein, k7x2 and opens; abcd reopens");
    assert_eq!(masked, "tried [masked], [masked], [masked] and [masked]; abcd reopens");
    assert!(!masker.has_short_secret());
    assert!(after_reading(["password=a1".to_owned()]).unwrap().has_short_secret());
}

#[test]
fn thousands_of_secrets_are_followed() {
    let masker = after_reading((0..2_500).map(|number| format!("password=quokka{number}x"))).unwrap();
    assert_eq!(
        masker.text("tried quokka0x and quokka2499x, not quokka2500x"),
        "tried [masked] and [masked], not quokka2500x"
    );
}

#[test]
fn a_file_with_more_secrets_than_can_be_followed_is_refused() {
    let mut masker = Masker::new("", false).unwrap();
    for number in 0..INCIDENT_SECRETS_BYTES_MAX / VALUE_OVERHEAD_BYTES {
        masker.values.insert_secret(&format!("quokka{number}x"), Occurrence::Anywhere);
    }
    assert!(masker.follow_values().is_err());
}
