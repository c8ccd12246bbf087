//! Advice for TLS connections that fail.

use rustls::{AlertDescription, CertificateError};
use std::error::Error;

/// The advice for an error, if it is a TLS error.
pub(super) fn for_error(error: &(dyn Error + 'static)) -> Option<&'static str> {
    let mut next = Some(error);
    while let Some(error) = next {
        if let Some(found) = error.downcast_ref() {
            return Some(against(found));
        }
        // The inner error of an I/O error is not its `source`.
        let inner = error.downcast_ref::<std::io::Error>().and_then(std::io::Error::get_ref);
        next = match inner {
            Some(inner) => Some(inner),
            None => error.source(),
        };
    }
    None
}

fn against(error: &rustls::Error) -> &'static str {
    match error {
        rustls::Error::InvalidCertificate(error) => against_certificate(error),
        rustls::Error::AlertReceived(
            AlertDescription::CertificateRequired
            | AlertDescription::UnknownCA
            | AlertDescription::BadCertificate
            | AlertDescription::CertificateExpired
            | AlertDescription::CertificateUnknown
            | AlertDescription::DecryptError,
        ) => {
            "the server requires a client certificate from a CA that it trusts: --certificate-file FILE --key-file FILE"
        }
        rustls::Error::AlertReceived(AlertDescription::HandshakeFailure) => {
            "the server requires a client certificate (--certificate-file FILE --key-file FILE), or shares no \
             cipher suite with this client"
        }
        rustls::Error::InvalidMessage(_) => "if the server does not use TLS, use an http:// URL",
        _ => "the server must support TLS 1.2 or 1.3",
    }
}

fn against_certificate(error: &CertificateError) -> &'static str {
    match error {
        CertificateError::UnknownIssuer => {
            "pass the CA that issued the server's certificate: --ca-file FILE, or OUTRIGGER_CA_FILE"
        }
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            "use a host name that is in the server's certificate"
        }
        CertificateError::Expired
        | CertificateError::ExpiredContext { .. }
        | CertificateError::NotValidYet
        | CertificateError::NotValidYetContext { .. } => {
            "the server's certificate has expired or is not yet valid; check it, and the system clock"
        }
        _ => {
            "the certificate is not a server certificate: it must be X.509 v3, be issued by a CA in --ca-file, \
             and have CA:FALSE (with openssl, add -addext basicConstraints=critical,CA:FALSE)"
        }
    }
}

#[cfg(test)]
mod tests;
