//! A text for people, in each language.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Deref;

/// The code of a [`Wording::join`].
const LIST_CODE: &str = "list";

/// A language of the catalogue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub enum Language {
    /// English.
    #[default]
    #[serde(rename = "en")]
    English,
    /// Korean.
    #[serde(rename = "ko")]
    Korean,
}

/// A text in English and Korean, with its code and arguments. A plain string becomes one without a code.
///
/// It prints, compares with a string and dereferences as its English text.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
#[schemars(inline)]
pub struct Wording(Box<Texts>);

/// A text in English and Korean.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Wording")]
struct Texts {
    /// Names the text, such as `search.unclosed_quote`; null for one that exists only in English.
    code: Option<String>,
    /// The parts that vary, in English.
    arguments: BTreeMap<String, String>,
    /// The items, if the code is `list`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    items: Vec<Wording>,
    en: String,
    ko: String,
}

impl Language {
    /// Chooses the value for this language.
    pub fn choose<T>(self, english: T, korean: T) -> T {
        match self {
            Language::English => english,
            Language::Korean => korean,
        }
    }
}

impl Wording {
    pub(crate) fn of_entry(code: &str, arguments: BTreeMap<String, String>, [en, ko]: [String; 2]) -> Wording {
        Wording(Box::new(Texts { code: Some(code.to_owned()), arguments, items: Vec::new(), en, ko }))
    }

    /// Makes one text of several, and keeps them as its items.
    pub fn join(items: impl IntoIterator<Item = Wording>, separator: &str) -> Wording {
        let items: Vec<Wording> = items.into_iter().collect();
        let texts = [Language::English, Language::Korean].map(|language| {
            let texts: Vec<&str> = items.iter().map(|item| item.text(language)).collect();
            texts.join(separator)
        });
        let mut list = Wording::of_entry(LIST_CODE, BTreeMap::new(), texts);
        list.0.items = items;
        list
    }

    /// The English texts of a list, for the field of a response that has only those.
    pub fn in_english(wordings: &[Wording]) -> Vec<String> {
        wordings.iter().map(ToString::to_string).collect()
    }

    /// The code of its entry, if it has one.
    pub fn code(&self) -> Option<&str> {
        self.0.code.as_deref()
    }

    /// Its text in one language.
    pub fn text(&self, language: Language) -> &str {
        language.choose(&self.0.en, &self.0.ko)
    }

    /// Changes each text that it holds, for example to shorten it.
    pub fn change_texts(&mut self, change: fn(&str) -> String) {
        let Texts { arguments, items, en, ko, .. } = &mut *self.0;
        for text in arguments.values_mut().chain([en, ko]) {
            *text = change(text);
        }
        for item in items {
            item.change_texts(change);
        }
    }
}

/// Lists at most `count_max` names, and says if there are more: `a, b and others`.
pub fn first_names(names: &[impl AsRef<str>], count_max: usize) -> Wording {
    let shown: Vec<&str> = names.iter().take(count_max).map(AsRef::as_ref).collect();
    let shown = shown.join(", ");
    if names.len() > count_max { crate::finding::and_others(shown) } else { shown.into() }
}

impl From<String> for Wording {
    fn from(text: String) -> Wording {
        Wording(Box::new(Texts { en: text.clone(), ko: text, ..Texts::default() }))
    }
}

impl From<&str> for Wording {
    fn from(text: &str) -> Wording {
        Wording::from(text.to_owned())
    }
}

impl From<&String> for Wording {
    fn from(text: &String) -> Wording {
        Wording::from(text.clone())
    }
}

impl From<Wording> for String {
    fn from(wording: Wording) -> String {
        wording.0.en
    }
}

impl Deref for Wording {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0.en
    }
}

impl fmt::Display for Wording {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.en.fmt(out)
    }
}

impl PartialEq<&str> for Wording {
    fn eq(&self, text: &&str) -> bool {
        self.0.en == *text
    }
}
