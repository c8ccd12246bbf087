//! The built files of the web UI, embedded in the binary.

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use http::HeaderValue;
use std::io::Write;
use std::sync::{LazyLock, OnceLock};
use xxhash_rust::xxh3::xxh3_64;

/// Name and content of each file, by name.
const EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/files.rs"));

static FILES: LazyLock<Vec<File>> = LazyLock::new(|| {
    let file = |&(name, bytes): &(&'static str, &'static [u8])| File {
        name,
        bytes,
        packed: OnceLock::new(),
        tag: tag_of(bytes),
    };
    EMBEDDED.iter().map(file).collect()
});

/// One file of the web UI.
pub(crate) struct File {
    pub(crate) name: &'static str,
    pub(crate) bytes: &'static [u8],
    packed: OnceLock<Bytes>,
    tag: HeaderValue,
}

/// The file of this name.
pub(crate) fn find(name: &str) -> Option<&'static File> {
    FILES.iter().find(|file| file.name == name)
}

impl File {
    /// The content in gzip, compressed on first use.
    pub(crate) fn packed(&self) -> Bytes {
        self.packed.get_or_init(|| gzip(self.bytes)).clone()
    }

    /// Changes with the content.
    pub(crate) fn tag(&self) -> &HeaderValue {
        &self.tag
    }

    pub(crate) fn content_type(&self) -> &'static str {
        match self.name.rsplit('.').next().unwrap_or_default() {
            "html" => "text/html; charset=utf-8",
            "js" => "text/javascript; charset=utf-8",
            "css" => "text/css; charset=utf-8",
            "svg" => "image/svg+xml",
            "md" => "text/markdown; charset=utf-8",
            _ => "application/octet-stream",
        }
    }
}

fn gzip(bytes: &[u8]) -> Bytes {
    let mut packer = GzEncoder::new(Vec::new(), Compression::default());
    packer.write_all(bytes).expect("memory takes what is written to it");
    packer.finish().expect("memory takes what is written to it").into()
}

fn tag_of(bytes: &[u8]) -> HeaderValue {
    HeaderValue::try_from(format!("\"{:016x}\"", xxh3_64(bytes)))
        .expect("quotes and hexadecimal digits are a header value")
}
