//! Which commands and subcommands of Redis the embedded cache has, and the refusal of the others by name.
//!
//! Always true: an unsupported command is refused before it is queued, so no part of its transaction runs.

use cache_engine::CommandError;
use resp::{Command, Group, Reply, Request};

/// Commands of Redis that are not in the table of commands, since a backend gets them as they are.
const UNLISTED: &str = "bgrewriteaof failover lolwut migrate module pfdebug pfselftest replicaof shutdown slaveof";

/// The subcommands of a command: those that are here, and those that are lacking. `HELP` is not listed.
fn subcommands(command: Command) -> Option<(&'static str, &'static str)> {
    Some(match command {
        Command::Acl => ("whoami", "cat deluser dryrun genpass getuser list load log save setuser users"),
        Command::Client => (
            "caching getname getredir id info kill list no-evict no-touch reply setinfo setname tracking trackinginfo unblock",
            "pause unpause",
        ),
        Command::Command => ("count docs getkeys getkeysandflags info list", ""),
        Command::Config => ("get resetstat set", "rewrite"),
        Command::Function => ("flush", "delete dump kill list load restore stats"),
        Command::Latency => ("history latest reset", "doctor graph histogram"),
        Command::Memory => ("usage", "doctor malloc-stats purge stats"),
        Command::Object => ("encoding freq idletime refcount", ""),
        Command::Pubsub => ("channels numpat numsub shardchannels shardnumsub", ""),
        Command::Script => ("exists flush kill load", "debug"),
        Command::Slowlog => ("get len reset", ""),
        Command::Xgroup => ("create createconsumer delconsumer destroy setid", ""),
        Command::Xinfo => ("consumers groups stream", ""),
        _ => return None,
    })
}

/// The names of a command and of its subcommands, as `COMMAND LIST` has them.
pub(super) fn names(command: Command) -> impl Iterator<Item = String> {
    let words = subcommands(command).into_iter().flat_map(|(here, lacking)| [here, lacking, "help"]);
    let names = words.flat_map(str::split_whitespace).map(move |word| format!("{}|{word}", command.name()));
    std::iter::once(command.name().to_owned()).chain(names)
}

/// Refuses a request for what the embedded cache lacks.
pub(super) fn check(command: Command, request: &Request<'_>) -> Result<(), CommandError> {
    use Command::{Bgsave, Debug, Fcall, FcallRo, Monitor, Save, Xcfgset};
    if matches!(command.group(), Group::Bitmaps | Group::HyperLogLogs | Group::Geo)
        || matches!(command, Bgsave | Debug | Fcall | FcallRo | Monitor | Save | Xcfgset)
    {
        return Err(CommandError::Lacking(command.name().into()));
    }
    match subcommands(command).and_then(|(_, lacking)| find(lacking, request.arg(1))) {
        Some(word) => Err(CommandError::Lacking(format!("{}|{word}", command.name()).into())),
        None => Ok(()),
    }
}

/// Whether the embedded cache has a subcommand.
pub(super) fn has(command: Command, word: &[u8]) -> bool {
    subcommands(command).is_some_and(|(here, _)| find(here, word).is_some())
}

/// The refusal of a name that is not in the table of commands, if Redis has it.
pub(super) fn unlisted(name: &[u8]) -> Option<CommandError> {
    find(UNLISTED, name).map(|name| CommandError::Lacking(name.into()))
}

fn find(words: &'static str, wanted: &[u8]) -> Option<&'static str> {
    words.split_whitespace().find(|word| word.as_bytes().eq_ignore_ascii_case(wanted))
}

/// The subcommands to list, if the request is `HELP`.
pub(super) fn requested_help(command: Command, request: &Request<'_>) -> Option<&'static str> {
    let (here, _) = subcommands(command)?;
    (request.len() == 2 && request.arg(1).eq_ignore_ascii_case(b"help")).then_some(here)
}

pub(super) fn write_help(command: Command, words: &str, reply: &mut Reply<'_>) {
    let words = words.to_ascii_uppercase();
    reply.array(words.split(' ').count() + 1);
    reply.simple(&format!(
        "{} <subcommand> [<arg> ...]. The embedded cache supports:",
        command.name().to_ascii_uppercase()
    ));
    for word in words.split(' ') {
        reply.simple(word);
    }
}
