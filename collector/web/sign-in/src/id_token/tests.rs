//! Tokens that no honest provider issues. The algorithms are tested against a real provider, with the web UI.

use super::*;
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::json;

const NOW: i64 = 1_800_000_000;

fn pair(seed: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).unwrap()
}

fn public(seed: u8) -> Value {
    json!({ "kty": "OKP", "crv": "Ed25519", "kid": "a", "x": URL_SAFE_NO_PAD.encode(pair(seed).public_key()) })
}

fn token(header: &Value, changes: &Value, seed: u8) -> String {
    let mut claims = json!({ "iss": "https://i", "aud": "us", "sub": "7", "nonce": "n", "iat": NOW, "exp": NOW + 300 });
    claims.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    let signed = [header, &claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(pair(seed).sign(signed.as_bytes())))
}

fn verdict(token: &str) -> Option<IdTokenError> {
    let expected =
        ExpectedClaims { issuer: "https://i", client_id: "us", nonce: Some("n"), now: Timestamp::from_seconds(NOW) };
    verify(token, &json!({ "keys": [public(1)] }), expected).err()
}

#[test]
fn each_claim_is_checked() {
    for (changes, want) in [
        (json!({}), None),
        (json!({ "aud": ["us", "them"], "azp": "us", "iat": NOW + 60 }), None),
        (json!({ "iss": "https://i/" }), Some(IdTokenError::Issuer)),
        (json!({ "aud": "them" }), Some(IdTokenError::Audience)),
        (json!({ "aud": "them", "azp": "us" }), Some(IdTokenError::Audience)),
        (json!({ "aud": ["us", "them"] }), Some(IdTokenError::Audience)),
        (json!({ "azp": "them" }), Some(IdTokenError::Audience)),
        (json!({ "exp": NOW - 121 }), Some(IdTokenError::Time)),
        (json!({ "exp": null }), Some(IdTokenError::Time)),
        (json!({ "iat": NOW + 121 }), Some(IdTokenError::Time)),
        (json!({ "nbf": NOW + 121 }), Some(IdTokenError::Time)),
        (json!({ "nonce": "m" }), Some(IdTokenError::Nonce)),
        (json!({ "nonce": null }), Some(IdTokenError::Nonce)),
    ] {
        assert_eq!(verdict(&token(&json!({ "alg": "EdDSA" }), &changes, 1)), want, "{changes}");
    }
}

#[test]
fn only_a_published_key_signs() {
    for (header, seed, want) in [
        (json!({ "alg": "EdDSA", "kid": "a" }), 2, IdTokenError::Signature),
        (json!({ "alg": "EdDSA", "jwk": public(2) }), 2, IdTokenError::Signature),
        (json!({ "alg": "EdDSA", "kid": "b" }), 1, IdTokenError::Signature),
        (json!({ "alg": "RS256" }), 1, IdTokenError::Signature),
        (json!({ "alg": "none" }), 1, IdTokenError::Algorithm),
        (json!({ "alg": "HS256" }), 1, IdTokenError::Algorithm),
        (json!({ "alg": "EdDSA", "crit": ["b64"] }), 1, IdTokenError::Algorithm),
    ] {
        assert_eq!(verdict(&token(&header, &json!({}), seed)), Some(want), "{header}");
    }
    let good = token(&json!({ "alg": "EdDSA" }), &json!({}), 1);
    for at in 0..good.len() {
        let other = if &good[at..=at] == "A" { "B" } else { "A" };
        assert!(verdict(&[&good[..at], other, &good[at + 1..]].concat()).is_some() && verdict(&good[..at]).is_some());
    }
}
