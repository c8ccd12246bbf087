//! The time zone of a command: `--tz`, or else `OUTRIGGER_TZ`. Times without an offset are read in it, and all times are printed in it.
//!
//! A process runs one command, so the zone is set once, before the command runs.

use crate::failure::Failure;
use collector::client::Zone;
use std::sync::OnceLock;

/// The heading of the options about time in a command's help.
pub(crate) const HEADING: &str = "Time options";
const VARIABLE: &str = "OUTRIGGER_TZ";

static CHOSEN: OnceLock<Zone> = OnceLock::new();

/// Sets the zone of this process from the option or the variable. An empty variable counts as unset.
pub(crate) fn choose(typed: Option<Zone>) -> Result<(), Failure> {
    let variable = std::env::var(VARIABLE).ok().filter(|text| !text.is_empty());
    let zone = match (typed, variable) {
        (Some(zone), _) => zone,
        (None, Some(text)) => {
            parse(&text).map_err(|error| Failure::usage(format!("{VARIABLE} is {text:?}; {error}")))?
        }
        (None, None) => return Ok(()),
    };
    CHOSEN.get_or_init(|| zone);
    Ok(())
}

/// The zone that the user has named, if any.
pub(crate) fn chosen() -> Option<Zone> {
    CHOSEN.get().copied()
}

/// The zone of this machine, or UTC if it is unknown.
pub(crate) fn local() -> Zone {
    service::clock::local_zone_name().and_then(|name| Zone::parse(&name)).unwrap_or_default()
}

/// Reads the value of an option.
pub(crate) fn parse(text: &str) -> Result<Zone, &'static str> {
    Zone::parse(text).ok_or("expected UTC, an offset such as +09:00, or a name such as Asia/Seoul")
}
