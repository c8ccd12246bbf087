//! Learns from inotify whether a file is still being written.
//!
//! The process has one inotify instance, because a user may have only 128. Events wait in the kernel until a caller asks.
//! Where inotify is refused, or events are lost, the result is [`LastWrite::Unknown`].

use std::collections::HashMap;
use std::ffi::OsString;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStringExt;
use std::path::Path;
use std::sync::LazyLock;

use parking_lot::Mutex;
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};

use crate::limits::WRITTEN_FILES_MAX;
use crate::platform::last_write::LastWrite;

/// Holds at least one event with the longest file name.
const EVENT_BUFFER_BYTES: usize = 4096;

static INOTIFY: LazyLock<Option<OwnedFd>> =
    LazyLock::new(|| inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK).ok());
static LAST_WRITES: LazyLock<Mutex<HashMap<WatchedName, LastWrite>>> = LazyLock::new(Mutex::default);

/// The number of a watch, and a name in its folder. The name is empty if the watch is on the file itself.
type WatchedName = (i32, OsString);

/// Starts to note the writes of a file, or of the files in a folder. Repeating the call changes nothing.
pub(crate) fn watch_writes(path: &Path) {
    add_watch(path);
    // Keeps the kernel's queue short when other files of a folder are busy.
    take_events(&mut LAST_WRITES.lock());
}

/// Returns the last write of a file, whose path has no links.
pub(crate) fn last_write(path: &Path) -> LastWrite {
    let name = path.file_name().unwrap_or_default().to_owned();
    let in_folder = path.parent().and_then(add_watch).map(|watch| (watch, name));
    let itself = add_watch(path).map(|watch| (watch, OsString::new()));
    let mut last_writes = LAST_WRITES.lock();
    take_events(&mut last_writes);
    let reported = [itself, in_folder].into_iter().flatten().find_map(|name| last_writes.get(&name).copied());
    reported.unwrap_or(LastWrite::Unknown)
}

/// Returns the number of the watch, which is the same for each call with the same file.
fn add_watch(path: &Path) -> Option<i32> {
    let events = WatchFlags::CREATE | WatchFlags::MODIFY | WatchFlags::CLOSE_WRITE;
    let name_events = WatchFlags::MOVED_TO | WatchFlags::MOVED_FROM | WatchFlags::DELETE;
    // A writer of a file that has been replaced says nothing about the file that has its name.
    inotify::add_watch(INOTIFY.as_ref()?, path, events | name_events | WatchFlags::EXCL_UNLINK).ok()
}

fn take_events(last_writes: &mut HashMap<WatchedName, LastWrite>) {
    let Some(descriptor) = INOTIFY.as_ref() else { return };
    let mut buffer = [MaybeUninit::uninit(); EVENT_BUFFER_BYTES];
    let mut reader = inotify::Reader::new(descriptor, &mut buffer);
    // The descriptor does not block, so an empty queue is an error.
    while let Ok(event) = reader.next() {
        let flags = event.events();
        if flags.contains(ReadFlags::QUEUE_OVERFLOW) || last_writes.len() >= WRITTEN_FILES_MAX {
            last_writes.clear();
        }
        let name = event.file_name().map(|name| name.to_bytes().to_vec()).unwrap_or_default();
        let name = (event.wd(), OsString::from_vec(name));
        if flags.contains(ReadFlags::MODIFY) {
            last_writes.insert(name, LastWrite::Unclosed);
        } else if flags.contains(ReadFlags::CREATE) {
            last_writes.insert(name, LastWrite::Created);
        } else if flags.contains(ReadFlags::MOVED_TO) {
            last_writes.insert(name, LastWrite::Renamed);
        } else {
            last_writes.remove(&name);
        }
    }
}
