//! The hashes of S3's signatures, by ring.

use crate::limits::HASH_IN_PLACE_BYTES_MAX;
use object_store::client::{CryptoProvider, DigestAlgorithm, DigestContext, HmacContext, Signer, SigningAlgorithm};
use object_store::{Error, Result};
use ring::{digest, hmac};

#[derive(Debug)]
pub(crate) struct Ring;

struct Sha256(digest::Context, Option<digest::Digest>);

struct HmacSha256(hmac::Context, Option<hmac::Tag>);

fn unsupported<T>() -> Result<T> {
    Err(Error::NotSupported { source: "only SHA-256 is supported for signing S3 requests".into() })
}

impl CryptoProvider for Ring {
    fn digest(&self, algorithm: DigestAlgorithm) -> Result<Box<dyn DigestContext>> {
        match algorithm {
            DigestAlgorithm::Sha256 => Ok(Box::new(Sha256(digest::Context::new(&digest::SHA256), None))),
            _ => unsupported(),
        }
    }

    fn hmac(&self, algorithm: DigestAlgorithm, secret: &[u8]) -> Result<Box<dyn HmacContext>> {
        let key = hmac::Key::new(hmac::HMAC_SHA256, secret);
        match algorithm {
            DigestAlgorithm::Sha256 => Ok(Box::new(HmacSha256(hmac::Context::with_key(&key), None))),
            _ => unsupported(),
        }
    }

    fn sign(&self, _: SigningAlgorithm, _: &[u8]) -> Result<Box<dyn Signer>> {
        unsupported()
    }
}

impl DigestContext for Sha256 {
    fn update(&mut self, data: &[u8]) {
        if data.len() <= HASH_IN_PLACE_BYTES_MAX {
            self.0.update(data);
        } else {
            // Another thread serves the client's connections meanwhile.
            tokio::task::block_in_place(|| self.0.update(data));
        }
    }

    fn finish(&mut self) -> Result<&[u8]> {
        Ok((*self.1.insert(self.0.clone().finish())).as_ref())
    }
}

impl HmacContext for HmacSha256 {
    fn update(&mut self, data: &[u8]) {
        self.0.update(data);
    }

    fn finish(&mut self) -> Result<&[u8]> {
        Ok((*self.1.insert(self.0.clone().sign())).as_ref())
    }
}
