//! Opens compressed inputs and archives, and refuses by name what is no text.

use flate2::bufread::MultiGzDecoder;
use std::io::{self, BufReader, Cursor, Read};

/// The most bytes that one read returns.
pub(super) const CHUNK_BYTES: usize = 64 * 1024;
const GZIP_MAGIC: &[u8] = b"\x1f\x8b";
const ZSTD_MAGIC: &[u8] = b"\x28\xb5\x2f\xfd";
/// A header of tar has this length, and `ustar` at that offset.
const TAR_HEADER_BYTES: usize = 512;
const TAR_MAGIC_OFFSET: usize = 257;
/// A file may be compressed once more for its transport.
const LAYERS_MAX: usize = 2;

const UTF_16: &str = "it is UTF-16; use `iconv -f UTF-16 FILE | outrigger send -`";
/// How files begin that are not text, and what to do with them.
const OTHER_FORMATS: [(&[u8], &str); 11] = [
    (b"\xff\xfe", UTF_16),
    (b"\xfe\xff", UTF_16),
    (b"\xfd7zXZ\0", "it is compressed with xz; use `xzcat FILE | outrigger send -`"),
    (b"BZh", "it is compressed with bzip2; use `bzcat FILE | outrigger send -`"),
    (b"\x04\x22\x4d\x18", "it is compressed with LZ4; use `lz4cat FILE | outrigger send -`"),
    (b"\x1f\x9d", "it is compressed with compress; use `zcat FILE | outrigger send -`"),
    (b"PK\x03\x04", "it is a ZIP archive; unpack it, or use `unzip -p FILE | outrigger send -`"),
    (b"7z\xbc\xaf", "it is a 7-Zip archive; unpack it first"),
    (b"Rar!\x1a", "it is a RAR archive; unpack it first"),
    (b"ElfFile\0", "it is a Windows event log; export it as text first"),
    (b"LPKSHHRH", "it is a binary journal; use `journalctl --file FILE --all -o json | outrigger send -`"),
];

/// The content of an input.
pub(super) struct Unpacked<'a> {
    pub(super) content: Box<dyn Read + 'a>,
    pub(super) is_compressed: bool,
    /// The content is a tar archive, and not text.
    pub(super) is_archive: bool,
}

/// Decompresses an input.
///
/// # Errors
/// With [`io::ErrorKind::Unsupported`] if it is neither text nor an archive.
pub(super) fn unpack<'a>(raw: impl Read + 'a) -> io::Result<Unpacked<'a>> {
    let mut content: Box<dyn Read + 'a> = Box::new(raw);
    for layer in 0..=LAYERS_MAX {
        let start = read_start(&mut content)?;
        content = Box::new(Cursor::new(start.clone()).chain(content));
        if start.starts_with(GZIP_MAGIC) {
            content = Box::new(MultiGzDecoder::new(BufReader::new(content)));
        } else if start.starts_with(ZSTD_MAGIC) {
            content = Box::new(zstd::Decoder::new(content)?);
        } else {
            let is_archive =
                start.contains(&0) && start.get(TAR_MAGIC_OFFSET..).is_some_and(|rest| rest.starts_with(b"ustar"));
            return match other_format(&start) {
                Some(advice) if !is_archive => Err(unsupported(advice)),
                Some(_) | None => Ok(Unpacked { content, is_compressed: layer > 0, is_archive }),
            };
        }
    }
    Err(unsupported("it is compressed several times; decompress it first"))
}

/// Like [`unpack`], where an archive cannot be read.
pub(super) fn unpack_text<'a>(raw: impl Read + 'a) -> io::Result<Unpacked<'a>> {
    let unpacked = unpack(raw)?;
    if unpacked.is_archive {
        Err(unsupported("it is a tar archive; send it by itself, and without -f"))
    } else {
        Ok(unpacked)
    }
}

/// Enough to tell the format. It stops at a line break, so that a pipe's first line is not kept waiting for more.
fn read_start(content: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    let mut chunk = vec![0; CHUNK_BYTES];
    while start.len() < TAR_HEADER_BYTES && !start.contains(&b'\n') && !start.starts_with(GZIP_MAGIC) {
        match content.read(&mut chunk)? {
            0 => break,
            length => start.extend_from_slice(&chunk[..length]),
        }
    }
    Ok(start)
}

fn other_format(start: &[u8]) -> Option<&'static str> {
    if let Some((_, advice)) = OTHER_FORMATS.iter().find(|(magic, _)| start.starts_with(magic)) {
        return Some(advice);
    }
    // A file that was truncated under its writer begins with zeros, and a crash may leave some after a line.
    let first_line =
        start.iter().skip_while(|byte| **byte == 0).take_while(|byte| **byte != b'\n').take(TAR_HEADER_BYTES);
    let zeros = first_line.clone().filter(|byte| **byte == 0).count();
    (zeros > 4 && 4 * zeros > first_line.count()).then_some("it is a binary file, and no log in text")
}

fn unsupported(advice: &'static str) -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, advice)
}
