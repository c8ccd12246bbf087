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

/// The web UI has no path with more slashes after `/ui/`, unless a proxy has decoded those of a name.
const DEPTH_MAX: usize = 8;

static FILES: LazyLock<Vec<File>> =
    LazyLock::new(|| EMBEDDED.iter().map(|(name, bytes)| File::new(name, Bytes::from_static(bytes))).collect());

/// `index.html` for each depth of its path, with the relative addresses of its scripts adapted.
static PAGES: LazyLock<Vec<File>> = LazyLock::new(|| {
    let Some(page) = find("index.html") else { return Vec::new() };
    let text = String::from_utf8_lossy(&page.bytes);
    (0..=DEPTH_MAX)
        .map(|depth| File::new(page.name, text.replace("=\"./", &format!("=\"./{}", "../".repeat(depth))).into()))
        .collect()
});

/// One file of the web UI.
pub(crate) struct File {
    pub(crate) name: &'static str,
    pub(crate) bytes: Bytes,
    packed: OnceLock<Bytes>,
    tag: HeaderValue,
}

/// The file of this name.
pub(crate) fn find(name: &str) -> Option<&'static File> {
    FILES.iter().find(|file| file.name == name)
}

/// The web UI itself, for a path that is this many folders below `/ui/`.
pub(crate) fn page(depth: usize) -> Option<&'static File> {
    PAGES.get(depth)
}

impl File {
    fn new(name: &'static str, bytes: Bytes) -> File {
        File { name, tag: entity_tag(&bytes), bytes, packed: OnceLock::new() }
    }

    /// The content in gzip, compressed on first use.
    pub(crate) fn packed(&self) -> Bytes {
        self.packed.get_or_init(|| gzip(&self.bytes)).clone()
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

fn entity_tag(bytes: &[u8]) -> HeaderValue {
    HeaderValue::try_from(format!("\"{:016x}\"", xxh3_64(bytes)))
        .expect("quotes and hexadecimal digits are a header value")
}
