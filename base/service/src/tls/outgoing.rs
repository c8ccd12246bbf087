//! TLS for outgoing connections: the trusted authorities and our client certificate.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WantsClientCert, WebPkiServerVerifier};
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::{ClientConfig, ConfigBuilder, DigitallySignedStruct, RootCertStore, SignatureScheme};
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};

use super::{TlsError, authorities, cannot, certificates, client_builder, pair, provider, unusable};

/// Where Linux distributions keep the authorities they trust: Debian, Red Hat, SUSE, Alpine.
const SYSTEM_AUTHORITIES: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// The files for an outgoing connection.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClientTlsFiles {
    /// The authorities to trust, in PEM; `None` trusts those of the system.
    pub ca: Option<PathBuf>,
    /// Presented to a server that asks for a certificate.
    pub identity: Option<IdentityFiles>,
}

/// A certificate and its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdentityFiles {
    /// Certificate chain in PEM, leaf first.
    pub certificate: PathBuf,
    /// Private key in PEM.
    pub key: PathBuf,
}

/// TLS 1.2 and 1.3 towards a server whose certificate comes from a trusted authority and names it.
///
/// # Errors
/// [`TlsError`], naming the files.
pub fn client_config(files: &ClientTlsFiles) -> Result<ClientConfig, TlsError> {
    with_identity(client_builder().with_root_certificates(roots(files.ca.as_deref())?), files.identity.as_ref())
}

/// Like [`client_config`], towards a server whose certificate has this name or IP address, whatever its host is.
///
/// # Errors
/// [`TlsError`], naming the files or the name.
pub fn named_client_config(files: &ClientTlsFiles, name: &str) -> Result<ClientConfig, TlsError> {
    let name = ServerName::try_from(name.to_owned()).map_err(unusable("the server name"))?;
    let roots = Arc::new(roots(files.ca.as_deref())?);
    let verifier = WebPkiServerVerifier::builder_with_provider(roots, Arc::new(provider())).build();
    let verifier = NamedCertificate { name, verifier: verifier.map_err(unusable("the CA certificates"))? };
    with_identity(
        client_builder().dangerous().with_custom_certificate_verifier(Arc::new(verifier)),
        files.identity.as_ref(),
    )
}

/// Like [`client_config`], towards a server with any certificate. Only for an operator who has asked for that.
///
/// # Errors
/// [`TlsError`], naming the files.
pub fn unverified_client_config(identity: Option<&IdentityFiles>) -> Result<ClientConfig, TlsError> {
    let verifier = AnyCertificate(provider().signature_verification_algorithms);
    with_identity(client_builder().dangerous().with_custom_certificate_verifier(Arc::new(verifier)), identity)
}

/// Verifies a certificate as usual, but for a fixed name.
#[derive(Debug)]
struct NamedCertificate {
    name: ServerName<'static>,
    verifier: Arc<WebPkiServerVerifier>,
}

impl ServerCertVerifier for NamedCertificate {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        self.verifier.verify_server_cert(certificate, intermediates, &self.name, ocsp_response, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.verifier.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.verifier.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.verifier.supported_verify_schemes()
    }
}

/// Accepts every certificate whose key the server has.
#[derive(Debug)]
struct AnyCertificate(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        rustls::crypto::verify_tls12_signature(message, certificate, signed, &self.0)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        rustls::crypto::verify_tls13_signature(message, certificate, signed, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}

fn with_identity(
    builder: ConfigBuilder<ClientConfig, WantsClientCert>,
    identity: Option<&IdentityFiles>,
) -> Result<ClientConfig, TlsError> {
    match identity {
        None => Ok(builder.with_no_client_auth()),
        Some(identity) => {
            let chain = certificates("a certificate", &identity.certificate)?;
            let key = PrivateKeyDer::from_pem_file(&identity.key)
                .map_err(|error| cannot("a private key", &identity.key, &error))?;
            let used = builder.with_client_auth_cert(chain, key);
            used.map_err(unusable(pair(&identity.certificate, &identity.key)))
        }
    }
}

fn roots(ca: Option<&Path>) -> Result<RootCertStore, TlsError> {
    if let Some(path) = ca {
        return authorities(path);
    }
    let pem = system_authorities().ok_or(TlsError::NoAuthorities)?;
    let mut roots = RootCertStore::empty();
    // One unusable certificate among the system's many is not an error.
    roots.add_parsable_certificates(CertificateDer::pem_slice_iter(&pem).flatten());
    Ok(roots)
}

/// The authorities that this system trusts, in PEM.
pub(crate) fn system_authorities() -> Option<Vec<u8>> {
    SYSTEM_AUTHORITIES.iter().find_map(|path| std::fs::read(path).ok())
}

#[cfg(test)]
mod tests;
