//! Server commands: `INFO`, `CONFIG`, `COMMAND`, `TIME`, and the replies of a standalone server about clusters and replicas.

use super::{Session, catalogue, info, settings};
use crate::cache::Cache;
use crate::embedded::output::Output;
use crate::tenants::Turn;
use cache_engine::CommandError;
use resp::{Command, Group, Reply, Request};

impl Session {
    pub(super) fn run_server_command(
        &mut self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        command: Command,
        request: &Request<'_>,
        out: &mut Output,
    ) {
        let reply = &mut out.reply(self.caller.protocol);
        let begun = reply.position();
        match self.respond_for_server(cache, turn, command, request, reply) {
            Ok(()) => turn.tally.others += 1,
            Err(refusal) => {
                turn.tally.refused += 1;
                reply.rewind(begun);
                reply.error(&refusal);
            }
        }
    }

    fn respond_for_server(
        &self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        command: Command,
        request: &Request<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<(), String> {
        let word = request.arg(1).to_ascii_lowercase();
        match command {
            Command::Info => {
                let sections: Vec<Vec<u8>> = request.from(1).map(<[u8]>::to_ascii_lowercase).collect();
                reply.verbatim(&info::text(cache, turn, self.caller.database, self.is_admin(), &sections));
            }
            Command::Command => catalogue::respond(request, reply)?,
            Command::Config if self.identity.only_adds_notifications(request) => {
                settings::add_notifications(turn, &String::from_utf8_lossy(request.arg(3)))?;
                reply.ok();
            }
            Command::Config => settings::respond(cache, turn, self.caller.database, request, reply)?,
            Command::Time => {
                let micros = cache.clock.now().0 / 1_000;
                reply.array(2);
                reply.bulk_integer(micros.div_euclid(1_000_000));
                reply.bulk_integer(micros.rem_euclid(1_000_000));
            }
            Command::Role => {
                reply.array(3);
                reply.bulk(b"master");
                reply.integer(0);
                reply.array(0);
            }
            Command::Lastsave => reply.integer(cache.since.0 / 1_000_000_000),
            Command::Cluster => return Err("ERR This instance has cluster support disabled".to_owned()),
            Command::Readonly | Command::Readwrite | Command::Asking => {
                return Err("ERR This instance has cluster support disabled".to_owned());
            }
            Command::Acl if word == b"whoami" => reply.bulk(self.client.info().user.as_bytes()),
            Command::Slowlog => turn.statistics.respond(request, reply)?,
            Command::Latency if matches!(word.as_slice(), b"latest" | b"history") => reply.array(0),
            Command::Latency if word == b"reset" => reply.integer(0),
            // Test suites remove all functions between their cases. There never are any.
            Command::Function if word == b"flush" => reply.ok(),
            _ if matches!(command.group(), Group::Scripts | Group::Server) => {
                return Err(CommandError::Lacking(command.name().into()).to_string());
            }
            _ => return Err(CommandError::Syntax.to_string()),
        }
        Ok(())
    }
}
