//! Parses `cache.backend.url`.

use percent_encoding::percent_decode_str;
use service::Secret;
use service::config::ListenAddress;
use std::borrow::Cow;

/// A server as `redis://[user[:password]@]host[:port][/database]` names it.
#[derive(Debug, Clone)]
pub(crate) struct BackendUrl {
    /// Host and port.
    pub(crate) address: String,
    /// The host alone. With Sentinels it is the name of the primary that they monitor.
    pub(crate) host: String,
    pub(crate) user: String,
    pub(crate) password: Option<Secret<String>>,
    /// The database that clients start in.
    pub(crate) database: usize,
    /// It is reached by TLS.
    pub(crate) is_encrypted: bool,
}

impl BackendUrl {
    /// Reads a URL; an error says what is wrong with it, without repeating a password.
    pub(crate) fn parse(text: &str) -> Result<BackendUrl, &'static str> {
        let is_encrypted = text.starts_with("rediss://");
        let rest = text.strip_prefix("redis://").or_else(|| text.strip_prefix("rediss://"));
        let rest = rest.ok_or("the backend URL must start with redis://, or rediss:// for TLS")?;
        let (login, index) = rest.rsplit_once('@').map_or((None, rest), |(login, index)| (Some(login), index));
        let (address, database) = index.split_once('/').unwrap_or((index, ""));
        let database = if database.is_empty() { Ok(0) } else { database.parse() };
        let database = database.map_err(|_| "the path of a backend URL must be a database number")?;
        if address.is_empty() || address.starts_with(':') {
            return Err("the backend URL must have a host: redis://HOST:PORT");
        }
        // The address is logged, so it must not include a query, or a password that has lost its `@`.
        if !service::secret::is_host_and_port(address) {
            return Err("the backend URL must have a port of digits, and no query: redis://HOST:PORT");
        }
        let has_port = address.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        let host = match address.rsplit_once(':') {
            Some((host, _)) if has_port => host.to_owned(),
            _ => address.to_owned(),
        };
        let address = if has_port { address.to_owned() } else { format!("{address}:6379") };
        let (user, password) = match login.map(|login| login.split_once(':').unwrap_or((login, ""))) {
            None => (String::new(), None),
            Some((user, password)) => (decoded(user)?, Some(Secret::new(decoded(password)?))),
        };
        Ok(BackendUrl { address, host, user, password, database, is_encrypted })
    }

    /// Reads an entry of `cache.backend.sentinels`. `host:port` has the scheme and the login of this URL, and a URL has its own.
    pub(crate) fn sentinel(&self, text: &str) -> Result<BackendUrl, &'static str> {
        if text.contains("://") {
            return BackendUrl::parse(text);
        }
        text.parse::<ListenAddress>().map_err(|_| "invalid address")?;
        Ok(BackendUrl { address: text.to_owned(), ..self.clone() })
    }
}

fn decoded(text: &str) -> Result<String, &'static str> {
    let decoded = percent_decode_str(text).decode_utf8();
    decoded.map(Cow::into_owned).map_err(|_| "the user and the password of a backend URL must be UTF-8; write % as %25")
}

#[cfg(test)]
mod tests;
