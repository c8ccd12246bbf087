#!/usr/bin/env bash
# Once RabbitMQ has closed a channel, lapin cannot use its number again on that connection. When the numbers wrap around,
# `create_channel` returns the old channel's error, and after that the number is skipped.
#
# Seen with lapin 4.13.0 and RabbitMQ 4.2.5. A connection has four channel numbers, and looks for a missing queue on the first.
# Opening and dropping eight more channels then gives:
#
#   2 3 4 NOT_FOUND 2 3 4 2
#
# Installs both in a temporary folder, and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
micromamba create --yes --quiet --prefix "$folder/env" --override-channels --channel conda-forge rabbitmq-server=4.2.5
cargo init --quiet --name finding --vcs none
cargo add --quiet lapin@=4.13.0 --no-default-features --features tokio
cargo add --quiet tokio@1 --features macros,rt-multi-thread
cat > src/main.rs <<'RUST'
use lapin::{Connection, options::QueueDeclareOptions};
use std::{env, thread::sleep, time::Duration};

#[tokio::main]
async fn main() {
    let url = format!("amqp://127.0.0.1:{}/%2f?channel_max=4", env::var("RABBITMQ_NODE_PORT").unwrap());
    let connection = Connection::connect(&url, Default::default()).await.unwrap();
    let passive = QueueDeclareOptions { passive: true, ..Default::default() };
    let channel = connection.create_channel().await.unwrap();
    channel.queue_declare("absent".into(), passive, Default::default()).await.unwrap_err();
    for _ in 0..8 {
        sleep(Duration::from_millis(300));
        match connection.create_channel().await {
            Ok(channel) => print!("{} ", channel.id()),
            Err(error) if error.to_string().contains("no queue 'absent'") => print!("NOT_FOUND "),
            Err(error) => panic!("{error}"),
        }
    }
}
RUST
cargo build --quiet
free_port() { python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'; }
set -a
PATH=$folder/env/lib/rabbitmq/sbin:$PATH:$folder/env/bin HOME=$folder
ERL_EPMD_ADDRESS=127.0.0.1 ERL_EPMD_PORT=$(free_port) RABBITMQ_DIST_PORT=$(free_port) RABBITMQ_NODE_PORT=$(free_port)
RABBITMQ_NODENAME=finding@localhost RABBITMQ_NODE_IP_ADDRESS=127.0.0.1 RABBITMQ_PID_FILE=$folder/pid
RABBITMQ_MNESIA_BASE=$folder/data RABBITMQ_LOG_BASE=$folder/log RABBITMQ_ENABLED_PLUGINS_FILE=$folder/plugins
set +a
rabbitmq-server > server.log 2>&1 &
trap 'kill "$(cat "$folder/pid")"; wait; epmd -kill > /dev/null; rm -rf "$folder"' EXIT
for _ in $(seq 120); do
    if (: < "/dev/tcp/127.0.0.1/$RABBITMQ_NODE_PORT") 2> /dev/null; then break; fi
    sleep 1
done
seen=$(target/debug/finding)
echo "$seen"
[ "$seen" = "2 3 4 NOT_FOUND 2 3 4 2 " ]
