//! What a session remembers about its holder, and its bytes before encryption (docs/formats/sessions.md).

use basics::{ByteReader, Timestamp};
use service::Secret;

const TOKEN: u8 = 1;
const PERSON_WITH_REFRESH_TOKEN: u8 = 2;
const PERSON_WITH_ACCESS_TOKEN: u8 = 3;

/// Who has signed in.
#[derive(Debug, Clone)]
pub(crate) enum Holder {
    /// Someone who typed this token. It is looked up again for each request, and shown to remote bridges.
    Token(Secret<String>),
    Person(Person),
}

/// A person whom the provider has identified.
#[derive(Debug, Clone)]
pub(crate) struct Person {
    /// The issuer and our client id. A session does not outlive a change of either.
    pub(crate) client: String,
    pub(crate) identity: Identity,
    /// When the provider last said so.
    pub(crate) confirmed: Timestamp,
    pub(crate) renewal: Renewal,
}

/// What the provider says about a person.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Identity {
    pub(crate) subject: String,
    /// For people to read; it gives no rights.
    pub(crate) name: String,
    /// Empty unless the provider has verified it.
    pub(crate) email: String,
    pub(crate) groups: Vec<String>,
}

/// The token with which the provider is asked again.
#[derive(Debug, Clone)]
pub(crate) enum Renewal {
    Refresh(Secret<String>),
    /// The provider gave no refresh token, so the session lasts only as long as this one.
    Access(Secret<String>),
}

impl Holder {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let (mut bytes, texts): (Vec<u8>, Vec<&String>) = match self {
            Holder::Token(token) => (vec![TOKEN], vec![token.expose()]),
            Holder::Person(Person { client, identity, confirmed, renewal }) => {
                let (kind, token) = match renewal {
                    Renewal::Refresh(token) => (PERSON_WITH_REFRESH_TOKEN, token),
                    Renewal::Access(token) => (PERSON_WITH_ACCESS_TOKEN, token),
                };
                let Identity { subject, name, email, groups } = identity;
                let texts = [token.expose(), client, subject, name, email].into_iter().chain(groups);
                ([&[kind][..], &confirmed.0.to_le_bytes()].concat(), texts.collect())
            }
        };
        for text in texts {
            bytes.extend(u16::try_from(text.len()).expect("every text has a limit in limits.rs").to_le_bytes());
            bytes.extend(text.as_bytes());
        }
        bytes
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Holder> {
        let mut input = ByteReader(bytes);
        let renewal = match input.u8()? {
            TOKEN => return Some(Holder::Token(Secret::new(input.text()?.to_owned()))),
            PERSON_WITH_REFRESH_TOKEN => Renewal::Refresh,
            PERSON_WITH_ACCESS_TOKEN => Renewal::Access,
            _ => return None,
        };
        let confirmed = Timestamp(input.i64()?);
        let mut texts = std::iter::from_fn(|| input.text().map(str::to_owned));
        let renewal = renewal(Secret::new(texts.next()?));
        let client = texts.next()?;
        let identity =
            Identity { subject: texts.next()?, name: texts.next()?, email: texts.next()?, groups: texts.collect() };
        Some(Holder::Person(Person { client, identity, confirmed, renewal }))
    }
}
