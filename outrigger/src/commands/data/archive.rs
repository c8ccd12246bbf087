//! A backup as a tar archive: the files of a data directory, and last a manifest with their checksums.
//!
//! Tar has no checksum of contents, and an archive that is cut between two files looks whole. The manifest detects both
//! (docs/formats/backup.md).
//!
//! Start at [`write`] and [`read`].

use super::files::{self, Entry, MANIFEST};
use crc32c::Crc32cReader;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;
use tar::{Archive, Builder, EntryType, Header};

/// The first line of a manifest.
const FORMAT: &str = "outrigger backup 1\n";

/// Writes the entries and their manifest.
pub(super) fn write(entries: &[Entry], out: &mut dyn Write) -> io::Result<()> {
    let mut archive = Builder::new(out);
    let mut manifest = FORMAT.to_owned();
    for Entry { source, name, bytes, .. } in entries {
        let file = File::open(source)?;
        let mut header = header(*bytes);
        header.set_mtime(file.metadata()?.mtime().unsigned_abs());
        let mut contents = Crc32cReader::new(file.take(bytes.unwrap_or(0)));
        archive.append_data(&mut header, name, &mut contents)?;
        manifest += &line(name, bytes.unwrap_or(0), contents.crc32c());
    }
    archive.append_data(&mut header(Some(manifest.len() as u64)), MANIFEST, manifest.as_bytes())?;
    archive.into_inner()?.flush()
}

/// Unpacks an archive into an empty directory, durably.
///
/// # Errors
/// [`io::ErrorKind::InvalidData`] when it is not the whole archive that [`write`] wrote. The caller removes the directory.
pub(super) fn read(input: &mut dyn Read, to: &Path) -> io::Result<()> {
    let mut archive = Archive::new(input);
    let mut manifest = FORMAT.to_owned();
    let mut folders = vec![to.to_owned()];
    for entry in archive.entries()? {
        // The library's message would quote the raw bytes of the header.
        let mut entry = entry
            .map_err(|_| invalid_archive("it is truncated, damaged or compressed (decompress it first)".to_owned()))?;
        let name = entry.path()?.into_owned();
        let kind = entry.header().entry_type();
        if name == Path::new(MANIFEST) {
            let mut stated = Vec::new();
            entry.take(manifest.len() as u64 + 1).read_to_end(&mut stated)?;
            if stated != manifest.as_bytes() {
                return Err(invalid_archive("its files differ from its manifest".to_owned()));
            }
            return folders.iter().try_for_each(|folder| files::sync(folder));
        }
        if !files::is_inside(&name) || !(kind.is_dir() || kind.is_file()) {
            return Err(invalid_archive(format!("{} does not belong in a data directory", name.display())));
        }
        let target = to.join(&name);
        let mut contents = Crc32cReader::new(&mut entry);
        let mut bytes = 0;
        if kind.is_dir() {
            files::create_dir(&target)?;
            folders.push(target);
        } else {
            let mut file = File::options().write(true).create_new(true).mode(0o600).open(target)?;
            bytes = io::copy(&mut contents, &mut file)?;
            file.sync_all()?;
        }
        manifest += &line(&name, bytes, contents.crc32c());
    }
    Err(invalid_archive("it ends before its manifest".to_owned()))
}

/// Reports why the input is not a complete backup.
fn invalid_archive(reason: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason)
}

/// The header of a file of this size, or of a folder.
fn header(bytes: Option<u64>) -> Header {
    let mut header = Header::new_gnu();
    header.set_entry_type(if bytes.is_some() { EntryType::Regular } else { EntryType::Directory });
    header.set_mode(if bytes.is_some() { 0o600 } else { 0o700 });
    header.set_size(bytes.unwrap_or(0));
    header.set_uid(0);
    header.set_gid(0);
    header
}

fn line(name: &Path, bytes: u64, checksum: u32) -> String {
    format!("{checksum:08x} {bytes} {}\n", name.display())
}
