//! An entry of the catalogue, and the macro that turns a list of entries into functions.

use crate::wording::{Language, Wording};

/// A text in both languages. `{name}` stands for an argument, and `{name:?}` for the same in quotes.
pub(crate) struct Entry {
    pub(crate) code: &'static str,
    pub(crate) arguments: &'static [&'static str],
    pub(crate) en: &'static str,
    pub(crate) ko: &'static str,
}

/// Defines a function for each entry. The arguments after a `;` are wordings themselves, and follow the language.
macro_rules! catalogue {
    (subject: $subject:literal; $($code:ident($($plain:ident),* $(; $($nested:ident),+)?) { en: $en:literal, ko: $ko:literal, })+) => {
        pub(crate) const ENTRIES: &[$crate::entry::Entry] = &[$($crate::entry::Entry {
            code: concat!($subject, ".", stringify!($code)),
            arguments: &[$(stringify!($plain),)* $($(stringify!($nested),)+)?],
            en: $en,
            ko: $ko,
        }),+];

        #[expect(non_camel_case_types, reason = "each variant has the name of its function")]
        enum Position {
            $($code),+
        }

        $(
            #[doc = concat!("```text\n", $en, "\n```")]
            pub fn $code(
                $($plain: impl std::fmt::Display,)*
                $($($nested: impl Into<$crate::Wording>,)+)?
            ) -> $crate::Wording {
                ENTRIES[Position::$code as usize].fill(&[$(&$plain),*], vec![$($($nested.into()),+)?])
            }
        )+
    };
}

impl Entry {
    /// Inserts the arguments, which are given in the order of [`Entry::arguments`].
    pub(crate) fn fill(&self, plain: &[&dyn std::fmt::Display], nested: Vec<Wording>) -> Wording {
        let values: Vec<Wording> = plain.iter().map(|value| Wording::from(value.to_string())).chain(nested).collect();
        let en = self.render(self.en, &values, Language::English);
        let ko = self.render(self.ko, &values, Language::Korean);
        let names = self.arguments.iter().map(|name| (*name).to_owned());
        let arguments = names.zip(values.into_iter().map(String::from)).collect();
        Wording::of_entry(self.code, arguments, [en, ko])
    }

    /// Braces around anything but the name of an argument are text, as in `{a TO b}`.
    fn render(&self, template: &str, values: &[Wording], language: Language) -> String {
        let mut pieces = template.split('{');
        let mut text = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let (inside, rest) = piece.split_once('}').unwrap_or_default();
            let name = inside.trim_end_matches(":?");
            let Some(position) = self.arguments.iter().position(|argument| *argument == name) else {
                text.push('{');
                text.push_str(piece);
                continue;
            };
            let value = values[position].text(language);
            if name == inside {
                text.push_str(value);
            } else {
                text.push_str(&format!("{value:?}"));
            }
            text.push_str(rest);
        }
        text
    }
}
