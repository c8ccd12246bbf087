//! The keys of a job that say how to connect and authenticate.

use super::{flag, texts};
use http::HeaderName;
use service::secret::shown_file;
use service::tls::{ClientTlsFiles, IdentityFiles};
use std::fmt;
use std::path::{Path, PathBuf};
use yaml::{LocatedError, Node};

pub(super) const KEYS: [&str; 9] = [
    "basic_auth",
    "authorization",
    "bearer_token",
    "bearer_token_file",
    "http_headers",
    "tls_config",
    "follow_redirects",
    "enable_compression",
    "proxy_from_environment",
];

#[derive(Debug, PartialEq)]
pub(crate) struct HttpSettings {
    /// A user and a password.
    pub(crate) basic: Option<(Credential, Credential)>,
    /// A scheme such as `Bearer`, and its credential.
    pub(crate) authorization: Option<(String, Credential)>,
    pub(crate) headers: Vec<(HeaderName, Credential)>,
    pub(crate) tls: TlsSettings,
    pub(crate) follows_redirects: bool,
    pub(crate) wants_compression: bool,
    pub(crate) uses_proxy: bool,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct TlsSettings {
    pub(crate) files: ClientTlsFiles,
    pub(crate) skips_verification: bool,
}

/// A secret, or the file that holds it.
#[derive(PartialEq)]
pub(crate) enum Credential {
    Text(String),
    /// It is read for each scrape, since tokens are rotated.
    File(PathBuf),
}

impl Credential {
    pub(crate) fn read(&self) -> Result<String, String> {
        match self {
            Credential::Text(text) => Ok(text.clone()),
            Credential::File(path) => match service::Secret::read(path) {
                Ok(secret) => Ok(secret.expose().clone()),
                Err(error) => Err(format!("cannot read {}: {error}", shown_file(path))),
            },
        }
    }

    /// The value of `key`, or the file of `key_file`.
    fn parse(node: &Node, key: &str, folder: &Path) -> Result<Option<Credential>, LocatedError> {
        match (node.get(key), node.get(&format!("{key}_file"))) {
            (Some(_), Some(file)) => Err(file.error(format!("set either {key} or {key}_file"))),
            (Some(text), None) => Ok(Some(Credential::Text(text.text()?.to_owned()))),
            (None, file) => file.map(|file| Ok(Credential::File(folder.join(file.text()?)))).transpose(),
        }
    }
}

impl fmt::Debug for Credential {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Credential(secret)")
    }
}

impl HttpSettings {
    pub(super) fn parse(job: &Node, folder: &Path) -> Result<HttpSettings, LocatedError> {
        let basic = job.get("basic_auth").map(|node| {
            node.allow_keys(&["username", "username_file", "password", "password_file"])?;
            Ok((credential_or_empty(folder, node, "username")?, credential_or_empty(folder, node, "password")?))
        });
        let authorization = job.get("authorization").map(|node| {
            node.allow_keys(&["type", "credentials", "credentials_file"])?;
            Ok((
                node.get("type").map_or(Ok("Bearer"), Node::text)?.to_owned(),
                credential_or_empty(folder, node, "credentials")?,
            ))
        });
        let bearer = Credential::parse(job, "bearer_token", folder)?.map(|token| ("Bearer".to_owned(), token));
        if [basic.is_some(), authorization.is_some(), bearer.is_some()].iter().filter(|is_set| **is_set).count() > 1 {
            return Err(job.error("set only one of basic_auth, authorization and bearer_token"));
        }
        Ok(HttpSettings {
            basic: basic.transpose()?,
            authorization: authorization.transpose()?.or(bearer),
            headers: headers(job, folder)?,
            tls: job.get("tls_config").map(|node| tls(node, folder)).transpose()?.unwrap_or_default(),
            follows_redirects: flag(job, "follow_redirects", true)?,
            wants_compression: flag(job, "enable_compression", true)?,
            uses_proxy: flag(job, "proxy_from_environment", false)?,
        })
    }
}

/// Reads a credential that may be left out.
fn credential_or_empty(folder: &Path, node: &Node, key: &str) -> Result<Credential, LocatedError> {
    Ok(Credential::parse(node, key, folder)?.unwrap_or(Credential::Text(String::new())))
}

fn headers(job: &Node, folder: &Path) -> Result<Vec<(HeaderName, Credential)>, LocatedError> {
    let mut headers = Vec::new();
    for (name, node) in job.map_for("http_headers")? {
        node.allow_keys(&["values", "secrets", "files"])?;
        let name = HeaderName::try_from(name)
            .map_err(|_| node.error(format!("{:?} is not the name of a header", yaml::shown_key(name))))?;
        let given =
            texts(node.list_for("values")?)?.into_iter().chain(texts(node.list_for("secrets")?)?).map(Credential::Text);
        let files = texts(node.list_for("files")?)?.into_iter().map(|file| Credential::File(folder.join(file)));
        headers.extend(given.chain(files).map(|value| (name.clone(), value)));
    }
    Ok(headers)
}

fn tls(node: &Node, folder: &Path) -> Result<TlsSettings, LocatedError> {
    node.allow_keys(&["ca_file", "cert_file", "key_file", "insecure_skip_verify"])?;
    let path = |key: &str| node.get(key).map(|file| Ok(folder.join(file.text()?))).transpose();
    // The error of a missing file would show a key that was written in place of its path.
    for key in ["ca_file", "cert_file", "key_file"] {
        if let Some(file) = node.get(key)
            && let Err(error) = std::fs::metadata(folder.join(file.text()?))
        {
            return Err(file.error(format!("cannot read {}: {error}", shown_file(Path::new(file.text()?)))));
        }
    }
    let identity = match (path("cert_file")?, path("key_file")?) {
        (Some(certificate), Some(key)) => Some(IdentityFiles { certificate, key }),
        (None, None) => None,
        _ => return Err(node.error("set both cert_file and key_file")),
    };
    let settings = TlsSettings {
        files: ClientTlsFiles { ca: path("ca_file")?, identity },
        skips_verification: flag(node, "insecure_skip_verify", false)?,
    };
    crate::fetch::tls_config(&settings).map_err(|error| node.error(error.to_string()))?;
    Ok(settings)
}
