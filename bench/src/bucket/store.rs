//! A MinIO of the measurement's own, behind a proxy that delays each call as the way to a cloud's store does.
//!
//! The proxy does not limit bandwidth. Start at [`Store::start`].

use super::wait_until;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;
use testkit::http_client;
use testkit::s3::BUCKET;
use testkit::{DEADLINE, reserve_address};

/// Added to each call.
pub(super) const DELAY: Duration = Duration::from_millis(20);
const COPY_BYTES: usize = 256 << 10;
/// The access key and the secret. The store listens on loopback only.
const KEY: &str = "benchmark";
const INSTALL: &str = "install it with `micromamba create -p /opt/minio -c conda-forge minio-server`, and name it with \
                       `--minio /opt/minio/bin/minio` or OUTRIGGER_MINIO";

/// The running store. It is killed when this is dropped.
pub(super) struct Store {
    minio: Child,
    proxy: SocketAddr,
    /// As the program reports it.
    pub(super) version: String,
}

impl Store {
    /// Starts MinIO with an empty bucket below `dir`.
    pub(super) fn start(program: Option<&Path>, dir: &Path) -> io::Result<Store> {
        let program = program.map(PathBuf::from).or_else(|| std::env::var_os("OUTRIGGER_MINIO").map(PathBuf::from));
        let program = program.unwrap_or_else(|| "minio".into());
        let missing =
            |error| io::Error::other(format!("cannot run MinIO as {}: {error}; {INSTALL}", program.display()));
        let version = Command::new(&program).arg("--version").output().map_err(missing)?.stdout;
        let version = String::from_utf8_lossy(&version).split_whitespace().take(3).collect::<Vec<_>>().join(" ");
        let address = reserve_address()?;
        let objects = dir.join("objects");
        // MinIO takes a folder for a bucket.
        fs::create_dir_all(objects.join(BUCKET))?;
        let proxy = delay_calls(address)?;
        let log_path = dir.join("minio.log");
        let log = File::create(&log_path)?;
        let mut command = Command::new(&program);
        command
            .arg("server")
            .arg(objects)
            .args(["--address", &address.to_string(), "--certs-dir"])
            .arg(dir.join("certs"));
        command.envs([("MINIO_ROOT_USER", KEY), ("MINIO_ROOT_PASSWORD", KEY)]);
        command.envs([("MINIO_BROWSER", "off"), ("MINIO_UPDATE", "off")]);
        let minio = command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).spawn()?;
        let mut store = Store { minio, proxy, version };
        wait_until("MinIO is ready", Duration::from_millis(50), || {
            if store.minio.try_wait()?.is_some() {
                return Err(io::Error::other(format!("MinIO has ended:\n{}", fs::read_to_string(&log_path)?)));
            }
            Ok(http_client::get(address, "/minio/health/cluster", DEADLINE).is_ok_and(|is| is.status == 200))
        })?;
        Ok(store)
    }

    pub(super) fn url(&self, prefix: &str) -> String {
        format!("s3://{BUCKET}/{prefix}")
    }

    /// A command that runs a program as a client of this store, whatever the machine has set up for AWS.
    pub(super) fn wrapper(&self) -> Vec<String> {
        vec![
            "env".to_owned(),
            format!("AWS_ENDPOINT_URL_S3=http://{}", self.proxy),
            format!("AWS_ACCESS_KEY_ID={KEY}"),
            format!("AWS_SECRET_ACCESS_KEY={KEY}"),
            "AWS_SESSION_TOKEN=".to_owned(),
            "AWS_REGION=us-east-1".to_owned(),
        ]
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        basics::ignore_error(self.minio.kill().and_then(|()| self.minio.wait()), "it has ended already");
    }
}

/// Starts a proxy for `server`, and returns its address. Its threads end with the process.
fn delay_calls(server: SocketAddr) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            thread::spawn(move || basics::ignore_error(relay(&client, server), "the client sees a closed connection"));
        }
    });
    Ok(address)
}

/// HTTP/1.1 has one call at a time on a connection, so a call begins with the first bytes after a response.
fn relay(client: &TcpStream, server: SocketAddr) -> io::Result<()> {
    let server = TcpStream::connect(server)?;
    let is_answered = AtomicBool::new(true);
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    thread::scope(|scope| {
        scope.spawn(|| copy(&server, client, &|| is_answered.store(true, Ordering::SeqCst)));
        copy(client, &server, &|| {
            if is_answered.swap(false, Ordering::SeqCst) {
                thread::sleep(DELAY);
            }
        });
    });
    Ok(())
}

/// Copies until either side ends, and then closes both.
fn copy(mut from: &TcpStream, mut to: &TcpStream, before_write: &dyn Fn()) {
    let mut buffer = vec![0; COPY_BYTES];
    while let Ok(length @ 1..) = from.read(&mut buffer) {
        before_write();
        if to.write_all(&buffer[..length]).is_err() {
            break;
        }
    }
    for side in [from, to] {
        basics::ignore_error(side.shutdown(Shutdown::Both), "it is closed already");
    }
}

#[cfg(test)]
mod tests;
