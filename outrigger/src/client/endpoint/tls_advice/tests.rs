use super::*;
use rustls::{Error as TlsError, InvalidMessage};
use std::io;

#[test]
fn each_error_comes_with_advice() {
    let certificate = TlsError::InvalidCertificate;
    for (error, want) in [
        (certificate(CertificateError::UnknownIssuer), "--ca-file FILE"),
        (certificate(CertificateError::NotValidForName), "use a host name"),
        (certificate(CertificateError::Expired), "the system clock"),
        (certificate(CertificateError::BadEncoding), "not a server certificate"),
        (TlsError::AlertReceived(AlertDescription::CertificateRequired), "--certificate-file FILE"),
        (TlsError::AlertReceived(AlertDescription::HandshakeFailure), "no cipher suite"),
        (TlsError::AlertReceived(AlertDescription::ProtocolVersion), "TLS 1.2 or 1.3"),
        (TlsError::InvalidMessage(InvalidMessage::InvalidContentType), "use an http:// URL"),
    ] {
        // As it comes: an I/O error within another.
        let told = for_error(&io::Error::other(io::Error::new(io::ErrorKind::InvalidData, error.clone())));
        assert!(told.is_some_and(|told| told.contains(want)), "{error:?}: {told:?}");
    }
    assert_eq!(for_error(&io::Error::from(io::ErrorKind::ConnectionRefused)), None);
}
