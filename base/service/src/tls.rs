//! TLS: for listeners, with certificate, key and client authority from files that are re-read when they change
//! ([`Tls`]); and for connections that this process opens ([`client_config`]).

mod outgoing;

pub(crate) use outgoing::system_authorities;
pub use outgoing::{ClientTlsFiles, IdentityFiles, client_config, named_client_config, unverified_client_config};
pub use rustls::ClientConfig;

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use arc_swap::ArcSwap;
use basics::ErrorClass;
use rustls::crypto::CryptoProvider;
use rustls::server::WebPkiClientVerifier;
use rustls::{ConfigBuilder, RootCertStore, WantsVerifier};
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::TlsAcceptor;

use crate::reload::{Reload, Settling};

/// Makes ring the one source of cryptography. Call it first thing in `main`; a second call changes nothing.
pub fn install_crypto_provider() {
    // An error says that one is installed already, which is this one: no other is compiled in.
    drop(provider().install_default());
}

/// Starts the configuration of a client whose trust the caller decides.
pub fn client_builder() -> ConfigBuilder<rustls::ClientConfig, WantsVerifier> {
    let builder = rustls::ClientConfig::builder_with_provider(Arc::new(provider()));
    builder.with_safe_default_protocol_versions().expect("ring supports the default versions")
}

/// Starts the configuration of a server whose certificate the caller provides.
pub fn server_builder() -> ConfigBuilder<rustls::ServerConfig, WantsVerifier> {
    let builder = rustls::ServerConfig::builder_with_provider(Arc::new(provider()));
    builder.with_safe_default_protocol_versions().expect("ring supports the default versions")
}

#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange, but is the provider that builds quickly everywhere"
)]
fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// The files of a TLS listener.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsFiles {
    /// Certificate chain in PEM, leaf first.
    pub certificate: PathBuf,
    /// Private key in PEM.
    pub key: PathBuf,
    /// Authority in PEM that client certificates must come from; `None` asks for none.
    pub client_authority: Option<PathBuf>,
}

/// Why TLS cannot be set up.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file cannot be read or holds something else.
    #[error("cannot read {what} from {}: {reason}", crate::secret::shown_file(path))]
    File {
        /// What the file should hold.
        what: &'static str,
        /// The file.
        path: PathBuf,
        /// The parser's error.
        reason: String,
    },
    /// Certificate and key do not go together, or the authority cannot be used.
    #[error("cannot use {what}: {reason}")]
    Unusable {
        /// The files and their roles.
        what: String,
        /// The library's error.
        reason: String,
    },
    /// The system has no list of authorities in the usual locations.
    #[error("no trusted CA certificates found on this system; configure a CA file")]
    NoAuthorities,
}

impl TlsError {
    /// Who must act: the operator, in the configuration.
    pub fn class(&self) -> ErrorClass {
        match self {
            TlsError::File { .. } | TlsError::Unusable { .. } | TlsError::NoAuthorities => ErrorClass::Invalid,
        }
    }
}

/// TLS 1.2 and 1.3 for listeners. Connections keep what they began with when the files change.
pub struct Tls {
    /// `None` for settings that were made in memory.
    files: Option<(TlsFiles, Reload)>,
    config: ArcSwap<rustls::ServerConfig>,
}

impl Tls {
    /// Reads the files.
    ///
    /// # Errors
    /// [`TlsError`], naming the file.
    pub fn open(files: TlsFiles) -> Result<Arc<Tls>, TlsError> {
        let reload = Reload::in_use(&paths(&files));
        let config = read(&files)?;
        Ok(Arc::new(Tls { files: Some((files, reload)), config: ArcSwap::from_pointee(config) }))
    }

    /// Uses settings that come from no file, and so never change.
    pub fn fixed(config: rustls::ServerConfig) -> Arc<Tls> {
        Arc::new(Tls { files: None, config: ArcSwap::from_pointee(config) })
    }

    /// Re-reads the files if one has changed. Invalid files change nothing, and are tried again at the next call.
    ///
    /// # Errors
    /// What is wrong with the changed files; reported once per change.
    pub fn reload_if_changed(&self, settling: Settling) -> Result<bool, TlsError> {
        let Some((files, reload)) = &self.files else { return Ok(false) };
        let Some(config) = reload.check(&paths(files), settling, || read(files))? else { return Ok(false) };
        self.config.store(Arc::new(config));
        Ok(true)
    }

    /// Whether clients must present a certificate.
    pub fn asks_for_certificates(&self) -> bool {
        self.files.as_ref().is_some_and(|(files, _)| files.client_authority.is_some())
    }

    /// The acceptor for a new connection, from the files as last read.
    pub fn acceptor(&self) -> TlsAcceptor {
        TlsAcceptor::from(self.config.load_full())
    }
}

impl fmt::Debug for Tls {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Tls").field("files", &self.files.as_ref().map(|(files, _)| files)).finish_non_exhaustive()
    }
}

fn paths(files: &TlsFiles) -> Vec<&Path> {
    [Some(&files.certificate), Some(&files.key), files.client_authority.as_ref()]
        .into_iter()
        .flatten()
        .map(PathBuf::as_path)
        .collect()
}

fn read(files: &TlsFiles) -> Result<rustls::ServerConfig, TlsError> {
    let chain = certificates("a certificate", &files.certificate)?;
    let key = PrivateKeyDer::from_pem_file(&files.key).map_err(|error| cannot("a private key", &files.key, &error))?;
    let provider = Arc::new(provider());
    let builder = server_builder();
    let builder = match &files.client_authority {
        None => builder.with_no_client_auth(),
        Some(path) => {
            let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(authorities(path)?), provider);
            builder.with_client_cert_verifier(verifier.build().map_err(unusable(authority(path)))?)
        }
    };
    let used = builder.with_single_cert(chain, key);
    let mut config = used.map_err(unusable(pair(&files.certificate, &files.key)))?;
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(config)
}

fn certificates(what: &'static str, path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let read = CertificateDer::pem_file_iter(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let found = read.map_err(|error| cannot(what, path, &error))?;
    if found.is_empty() {
        let reason = "none found in the file".to_owned();
        return Err(TlsError::File { what, path: path.to_owned(), reason });
    }
    Ok(found)
}

/// The authorities in a file, each of which must be usable.
fn authorities(path: &Path) -> Result<RootCertStore, TlsError> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates("a CA certificate", path)? {
        roots.add(certificate).map_err(unusable(authority(path)))?;
    }
    Ok(roots)
}

fn cannot(what: &'static str, path: &Path, error: &rustls_pki_types::pem::Error) -> TlsError {
    TlsError::File { what, path: path.to_owned(), reason: format!("{error:?}") }
}

/// For `map_err`: what could not be used.
fn unusable<E: fmt::Display>(what: impl fmt::Display) -> impl Fn(E) -> TlsError {
    move |error| TlsError::Unusable { what: what.to_string(), reason: error.to_string() }
}

/// A certificate and its key, as an error names them.
fn pair(certificate: &Path, key: &Path) -> String {
    format!("the certificate in {} with the key in {}", certificate.display(), key.display())
}

fn authority(path: &Path) -> String {
    format!("the CA certificate in {}", path.display())
}

#[cfg(test)]
pub(crate) mod tests;
