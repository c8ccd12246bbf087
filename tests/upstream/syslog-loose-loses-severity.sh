#!/usr/bin/env bash
# The Rust parser syslog_loose loses the severity of what Python's SysLogHandler sends.
#
# Seen with syslog_loose 0.23.0 and Python 3.11. The handler sends a priority and the text, without a timestamp, which
# RFC 3164 allows in section 4.3.2. The parser then returns no severity, and leaves the priority in the message:
#
#     None "<11>payment failed"
#
# Builds the crate in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
mkdir src
printf '[package]\nname = "finding"\nedition = "2021"\n[dependencies]\nsyslog_loose = "=0.23.0"\n' > Cargo.toml
cat > src/main.rs <<'RUST'
fn main() {
    let line = std::env::args().nth(1).unwrap();
    let message = syslog_loose::parse_message(&line, syslog_loose::Variant::Either);
    println!("{:?} {:?}", message.severity, message.msg);
}
RUST
sent=$(python3 - <<'PYTHON'
import logging.handlers
import socket

server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 0))
logging.root.addHandler(logging.handlers.SysLogHandler(server.getsockname()))
logging.error("payment failed")
print(server.recv(1024).rstrip(b"\0").decode())
PYTHON
)
seen=$(cargo run --quiet -- "$sent")
echo "$seen"
[ "$seen" = 'None "<11>payment failed"' ]
