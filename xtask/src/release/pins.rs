//! Reads packaging/pins.txt, the versions and checksums of all tools and inputs of a release.

use crate::failure::Failure;
use crate::files;

const FILE: &str = "packaging/pins.txt";

/// The text of the file.
pub(super) struct Pins(pub(super) String);

/// One line of it.
#[derive(Debug)]
pub(super) struct Pin<'a> {
    source: &'a str,
    pub(super) name: &'a str,
    /// A version, or a path on a mirror.
    pub(super) value: &'a str,
    pub(super) checksums: Vec<&'a str>,
}

impl Pins {
    pub(super) fn read() -> Result<Pins, Failure> {
        files::read(&crate::repository().join(FILE)).map(Pins)
    }

    pub(super) fn get(&self, source: &str, name: &str) -> Result<Pin<'_>, Failure> {
        let mut pins = self.0.lines().filter_map(|line| {
            let mut words = line.split_whitespace();
            Some(Pin { source: words.next()?, name: words.next()?, value: words.next()?, checksums: words.collect() })
        });
        let found = pins.find(|pin| pin.source == source && pin.name == name);
        found.ok_or_else(|| Failure::Refused(format!("{FILE} has no line `{source} {name} …`; add it")))
    }
}

impl Pin<'_> {
    /// Explains what to do when the pinned thing cannot be fetched.
    pub(super) fn unavailable(&self, cause: &Failure) -> Failure {
        let Pin { source, name, value, .. } = self;
        Failure::Refused(format!(
            "cannot get {name} ({value}): {cause}\nIf it is no longer offered, update the line `{source} {name}` \
             in {FILE}; the comment above that line says how."
        ))
    }
}
