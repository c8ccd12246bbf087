//! Verifies an ID token (OpenID Connect Core 1.0, section 3.1.3.7), and reads a person's identity from its claims.
//!
//! Only public-key signatures are accepted, and only with the provider's published keys: `none`, the HMAC algorithms and
//! keys that a token brings along are refused.

use crate::config::OidcConfig;
use crate::holder::Identity;
use crate::limits::{CLAIM_BYTES_MAX, CLOCK_SKEW_SECONDS, GROUPS_BYTES_MAX};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use basics::Timestamp;
use ring::signature::{self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm};
use serde_json::Value;

/// The algorithms that [`verify`] accepts.
pub(crate) const ALGORITHMS: [&str; 10] =
    ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "EdDSA", "Ed25519"];

/// Why an ID token is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum IdTokenError {
    /// It cannot be decoded.
    #[error("it is not a signed JSON Web Token")]
    Malformed,
    /// Its algorithm is not accepted.
    #[error("its algorithm is not supported; set the client to RS256, PS256, ES256 or EdDSA")]
    Algorithm,
    /// The provider may have a new key.
    #[error("none of the provider's keys verifies its signature")]
    Signature,
    /// `iss` differs.
    #[error("it is from another issuer")]
    Issuer,
    /// `aud` or `azp` differs.
    #[error("it was issued for another client")]
    Audience,
    /// `exp`, `iat` or `nbf` rules it out.
    #[error("it has expired or is not valid yet; compare the clocks of the provider and the collector")]
    Time,
    /// `nonce` differs.
    #[error("it belongs to another sign-in")]
    Nonce,
}

/// What a token must say.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ExpectedClaims<'a> {
    pub(crate) issuer: &'a str,
    pub(crate) client_id: &'a str,
    /// `None` for a token that came with a refresh.
    pub(crate) nonce: Option<&'a str>,
    pub(crate) now: Timestamp,
}

/// Returns the claims of a token that one key of `key_set` has signed.
pub(crate) fn verify(token: &str, key_set: &Value, expected: ExpectedClaims<'_>) -> Result<Value, IdTokenError> {
    let (signed, signature, header, claims) = split_token(token).ok_or(IdTokenError::Malformed)?;
    // No extension is understood, so a token that insists on one is refused.
    let algorithm = header["alg"].as_str().filter(|name| ALGORITHMS.contains(name) && header["crit"].is_null());
    let algorithm = algorithm.ok_or(IdTokenError::Algorithm)?;
    let mut keys =
        key_set["keys"].as_array().into_iter().flatten().filter(|key| is_candidate_key(&header, algorithm, key));
    if !keys.any(|key| check_signature(key, algorithm, signed.as_bytes(), &signature).is_some()) {
        return Err(IdTokenError::Signature);
    }
    check_claims(&claims, expected).map(|()| claims)
}

/// Whether a key's ID, use and algorithm allow it to have signed the token.
fn is_candidate_key(header: &Value, algorithm: &str, key: &Value) -> bool {
    (header["kid"].is_null() || key["kid"] == header["kid"])
        && (key["use"].is_null() || key["use"] == "sig")
        && (key["alg"].is_null() || key["alg"] == algorithm)
}

/// Returns the signed text, signature, header and claims, none of them verified.
fn split_token(token: &str) -> Option<(&str, Vec<u8>, Value, Value)> {
    let (signed, signature) = token.rsplit_once('.')?;
    let (header, claims) = signed.split_once('.')?;
    Some((signed, decoded(signature)?, decode_object(header)?, decode_object(claims)?))
}

/// Decodes the header or claims of a token, which must be a JSON object.
fn decode_object(part: &str) -> Option<Value> {
    serde_json::from_slice::<Value>(&decoded(part)?).ok().filter(Value::is_object)
}

fn decoded(text: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).ok()
}

/// `Some` if this key made the signature.
fn check_signature(key: &Value, algorithm: &str, message: &[u8], signed: &[u8]) -> Option<()> {
    let curve = |algorithm: &'static dyn VerificationAlgorithm, point: Vec<u8>| {
        UnparsedPublicKey::new(algorithm, point).verify(message, signed).ok()
    };
    match (algorithm, key["kty"].as_str()?, key["crv"].as_str()) {
        ("RS256", "RSA", _) => verify_rsa(key, message, signed, &signature::RSA_PKCS1_2048_8192_SHA256),
        ("RS384", "RSA", _) => verify_rsa(key, message, signed, &signature::RSA_PKCS1_2048_8192_SHA384),
        ("RS512", "RSA", _) => verify_rsa(key, message, signed, &signature::RSA_PKCS1_2048_8192_SHA512),
        ("PS256", "RSA", _) => verify_rsa(key, message, signed, &signature::RSA_PSS_2048_8192_SHA256),
        ("PS384", "RSA", _) => verify_rsa(key, message, signed, &signature::RSA_PSS_2048_8192_SHA384),
        ("PS512", "RSA", _) => verify_rsa(key, message, signed, &signature::RSA_PSS_2048_8192_SHA512),
        ("ES256", "EC", Some("P-256")) => curve(&signature::ECDSA_P256_SHA256_FIXED, uncompressed_point(key)?),
        ("ES384", "EC", Some("P-384")) => curve(&signature::ECDSA_P384_SHA384_FIXED, uncompressed_point(key)?),
        ("EdDSA" | "Ed25519", "OKP", Some("Ed25519")) => curve(&signature::ED25519, key_parameter(key, "x")?),
        _ => None,
    }
}

/// Encodes an elliptic-curve key in the uncompressed form of SEC 1.
fn uncompressed_point(key: &Value) -> Option<Vec<u8>> {
    Some([vec![4], key_parameter(key, "x")?, key_parameter(key, "y")?].concat())
}

/// Checks the signature `signed` with an RSA key.
fn verify_rsa(key: &Value, message: &[u8], signed: &[u8], parameters: &RsaParameters) -> Option<()> {
    let modulus = key_parameter(key, "n")?;
    let exponent = key_parameter(key, "e")?;
    // Some providers write the modulus with a sign byte, which ring refuses.
    let n = modulus.strip_prefix(&[0]).unwrap_or(&modulus);
    RsaPublicKeyComponents { n, e: &exponent[..] }.verify(parameters, message, signed).ok()
}

/// Decodes a binary parameter of a JSON Web Key.
fn key_parameter(key: &Value, name: &str) -> Option<Vec<u8>> {
    decoded(key[name].as_str()?)
}

fn check_claims(claims: &Value, expected: ExpectedClaims<'_>) -> Result<(), IdTokenError> {
    if claims["iss"] != expected.issuer {
        return Err(IdTokenError::Issuer);
    }
    let audiences = one_or_many(&claims["aud"]);
    let is_for_us = if claims["azp"].is_null() { audiences.len() == 1 } else { claims["azp"] == expected.client_id };
    if !is_for_us || !audiences.iter().any(|audience| audience == expected.client_id) {
        return Err(IdTokenError::Audience);
    }
    let now = expected.now.since(Timestamp(0)).as_secs_f64();
    let is_past = |name: &str| claims[name].as_f64().is_some_and(|time| time <= now + CLOCK_SKEW_SECONDS);
    let is_current = claims["exp"].as_f64().is_some_and(|expiry| now < expiry + CLOCK_SKEW_SECONDS);
    if !is_current || !is_past("iat") || !(claims["nbf"].is_null() || is_past("nbf")) {
        return Err(IdTokenError::Time);
    }
    if expected.nonce.is_some_and(|nonce| claims["nonce"] != nonce) {
        return Err(IdTokenError::Nonce);
    }
    Ok(())
}

fn one_or_many(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

/// The claim with this name, or else at this path. Names may hold dots: `https://example.com/groups`.
pub(crate) fn claim_at<'a>(claims: &'a Value, name: &str) -> &'a Value {
    claims.get(name).unwrap_or_else(|| name.split('.').fold(claims, |value, step| &value[step]))
}

/// Reads an identity from the claims of an ID token and of userinfo; the first source that has a claim counts.
/// `None` without a subject.
pub(crate) fn resolve_identity(sources: &[Value], config: &OidcConfig) -> Option<Identity> {
    let subject = claim_text(find_claim(sources, "sub"))?;
    // The mark must come from the same source as the address. Some providers write it as a text.
    let marked = sources.iter().find(|claims| !claims["email"].is_null() && !claims["email_verified"].is_null());
    let verified = marked.filter(|claims| claims["email_verified"] == true || claims["email_verified"] == "true");
    let email = verified.and_then(|claims| claim_text(&claims["email"]));
    let name = email
        .clone()
        .or_else(|| claim_text(find_claim(sources, "preferred_username")))
        .unwrap_or_else(|| subject.clone());
    let mut groups: Vec<String> =
        one_or_many(find_claim(sources, &config.groups_claim)).iter().filter_map(claim_text).collect();
    groups.sort_by_cached_key(|group| !config.roles.iter().any(|role| role.groups.contains(group)));
    let mut bytes = 0;
    groups.retain(|group| {
        bytes += group.len() + 2;
        bytes <= GROUPS_BYTES_MAX
    });
    Some(Identity { subject, name: name.replace(char::is_control, " "), email: email.unwrap_or_default(), groups })
}

/// Returns a claim from the first source that has it, or null.
fn find_claim<'s>(sources: &'s [Value], name: &str) -> &'s Value {
    find_source(sources, name).map_or(&Value::Null, |claims| claim_at(claims, name))
}

/// Returns a claim if it is a non-empty string within the size limit.
fn claim_text(value: &Value) -> Option<String> {
    value.as_str().filter(|text| !text.is_empty() && text.len() <= CLAIM_BYTES_MAX).map(str::to_owned)
}

/// Finds the first set of claims that has this claim.
fn find_source<'s>(sources: &'s [Value], name: &str) -> Option<&'s Value> {
    sources.iter().find(|claims| !claim_at(claims, name).is_null())
}

#[cfg(test)]
mod tests;
