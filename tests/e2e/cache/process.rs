//! A running cache-proxy with ports of its own, spoken to as a person types.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use tempfile::TempDir;
use testkit::outrigger_process::{binary_path, listening_address};
use testkit::{DEADLINE, eventually};

pub(crate) struct CacheProcess {
    child: Child,
    dir: PathBuf,
    /// Removed with the process, unless the test has one of its own.
    _own_dir: Option<TempDir>,
    pub(crate) resp: SocketAddr,
    pub(crate) http: SocketAddr,
}

impl CacheProcess {
    /// Starts one with more configuration than its ports.
    #[track_caller]
    pub(crate) fn start(more_yaml: &str) -> CacheProcess {
        let dir = tempfile::tempdir().unwrap();
        let mut process = CacheProcess::start_in(dir.path(), "", more_yaml);
        process._own_dir = Some(dir);
        process
    }

    /// Starts in a directory that may hold the data of an earlier run; `cache_yaml` goes into the section `cache`.
    #[track_caller]
    pub(crate) fn start_in(dir: &Path, cache_yaml: &str, more_yaml: &str) -> CacheProcess {
        CacheProcess::start_by(Command::new(binary_path()), dir, cache_yaml, more_yaml)
    }

    /// Starts through a command that execs the program.
    #[track_caller]
    pub(crate) fn start_by(mut command: Command, dir: &Path, cache_yaml: &str, more_yaml: &str) -> CacheProcess {
        let config = format!(
            "data_dir: {}\ncache:\n  resp: {{ listen: \"127.0.0.1:0\" }}\n  http: {{ listen: \"127.0.0.1:0\" }}\n  {cache_yaml}\n{more_yaml}",
            dir.join("data").display()
        );
        let file = dir.join("outrigger.yaml");
        fs::write(&file, config).unwrap();
        let log = File::create(dir.join("log")).unwrap();
        command.arg("cache-proxy").arg("--config").arg(&file).current_dir(dir);
        let child = command.stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap();
        // The value exists before its addresses are known, so that a failed start also ends the process.
        let unknown = SocketAddr::from(([127, 0, 0, 1], 0));
        let mut process = CacheProcess { child, dir: dir.to_owned(), _own_dir: None, resp: unknown, http: unknown };
        (process.resp, process.http) = eventually("the cache-proxy prints its addresses", || {
            assert!(process.child.try_wait().unwrap().is_none(), "it ended; it printed:\n{}", process.printed());
            let printed = process.printed();
            listening_address(&printed, "cache, Redis").zip(listening_address(&printed, "cache HTTP")).ok_or(printed)
        });
        process
    }

    pub(crate) fn printed(&self) -> String {
        fs::read_to_string(self.dir.join("log")).unwrap_or_default()
    }

    pub(crate) fn connect(&self) -> TcpStream {
        let stream = TcpStream::connect(self.resp).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        stream.set_write_timeout(Some(DEADLINE)).unwrap();
        stream
    }

    /// What one line is answered with, over a connection of its own.
    pub(crate) fn say(&self, line: &str) -> String {
        self.talk(&[line]).pop().unwrap()
    }

    /// What lines are answered with, over one connection.
    pub(crate) fn talk(&self, lines: &[&str]) -> Vec<String> {
        let mut client = self.open();
        lines.iter().map(|line| client.say(line)).collect()
    }

    /// A connection to type on.
    pub(crate) fn open(&self) -> RespClient {
        RespClient(BufReader::new(self.connect()))
    }

    /// What it holds in memory.
    pub(crate) fn memory_kib(&self) -> u64 {
        self.status_kib("VmRSS:")
    }

    /// The most that it has held.
    pub(crate) fn peak_kib(&self) -> u64 {
        self.status_kib("VmHWM:")
    }

    fn status_kib(&self, name: &str) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.child.id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix(name)).unwrap();
        line.trim().trim_end_matches(" kB").parse().unwrap()
    }

    /// Asks it to stop, and expects that it does, without anything left behind.
    pub(crate) fn stop(self) {
        self.stop_by(rustix::process::Signal::TERM);
    }

    /// Like [`CacheProcess::stop`], with another signal.
    pub(crate) fn stop_by(mut self, signal: rustix::process::Signal) {
        let id = rustix::process::Pid::from_raw(i32::try_from(self.child.id()).unwrap()).unwrap();
        rustix::process::kill_process(id, signal).unwrap();
        let status =
            eventually("the cache-proxy stops", || self.child.try_wait().unwrap().ok_or_else(|| self.printed()));
        let printed = self.printed();
        assert!(status.success(), "{printed}");
        assert!(!printed.contains("shutdown timed out"), "{printed}");
    }
}

/// A request of any bytes.
pub(crate) fn request(words: &[&[u8]]) -> Vec<u8> {
    let mut bytes = format!("*{}\r\n", words.len()).into_bytes();
    for word in words {
        bytes.extend_from_slice(format!("${}\r\n", word.len()).as_bytes());
        bytes.extend_from_slice(word);
        bytes.extend_from_slice(b"\r\n");
    }
    bytes
}

/// A connection that is spoken to line by line.
pub(crate) struct RespClient(BufReader<TcpStream>);

impl RespClient {
    /// A connection to any server that speaks the protocol of Redis.
    pub(crate) fn to(address: SocketAddr) -> RespClient {
        let stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        RespClient(BufReader::new(stream))
    }

    /// What a line is answered with: a text, a number, or an error. Nothing is an empty text.
    pub(crate) fn say(&mut self, line: &str) -> String {
        self.send(line);
        self.hear()
    }

    /// Sends a command with more words than fit in a line.
    pub(crate) fn say_words(&mut self, begin: &str, words: impl Iterator<Item = String>) -> String {
        let words: Vec<String> = begin.split(' ').map(str::to_owned).chain(words).collect();
        let words: Vec<&[u8]> = words.iter().map(|word| word.as_bytes()).collect();
        self.0.get_mut().write_all(&request(&words)).unwrap();
        self.hear()
    }

    /// Says a line without waiting for what comes.
    pub(crate) fn send(&mut self, line: &str) {
        self.0.get_mut().write_all(format!("{line}\r\n").as_bytes()).unwrap();
    }

    /// Like [`RespClient::send`], on a connection that the other side may have closed.
    pub(crate) fn send_unless_closed(&mut self, line: &str) {
        basics::ignore_error(self.0.get_mut().write_all(format!("{line}\r\n").as_bytes()), "it may be closed");
    }

    /// All that is still said, when there is nothing more to come from here.
    pub(crate) fn hear_all(&mut self) -> String {
        basics::ignore_error(self.0.get_ref().shutdown(Shutdown::Write), "the other side may have ended it");
        let mut told = Vec::new();
        basics::ignore_error(self.0.read_to_end(&mut told), "it may end with a reset");
        String::from_utf8_lossy(&told).into_owned()
    }

    /// Whether nothing has come so far. Ends the connection.
    pub(crate) fn ends_silent(mut self) -> bool {
        self.0.get_ref().set_nonblocking(true).unwrap();
        self.0.fill_buf().is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
    }

    /// All that comes until the other side ends the connection.
    pub(crate) fn hear_to_end(&mut self) -> String {
        let mut told = String::new();
        self.0.read_to_string(&mut told).unwrap();
        told
    }

    /// The next reply, or the next element of a list.
    pub(crate) fn hear(&mut self) -> String {
        let mut head = String::new();
        self.0.read_line(&mut head).unwrap();
        let (mark, rest) = head.trim_end().split_at(1);
        let length = if mark == "$" { rest.parse::<i64>().unwrap() } else { -2 };
        match usize::try_from(length) {
            Ok(length) => {
                let mut text = vec![0; length + 2];
                self.0.read_exact(&mut text).unwrap();
                String::from_utf8(text[..length].to_vec()).unwrap()
            }
            Err(_) if length == -1 => String::new(),
            Err(_) => rest.to_owned(),
        }
    }
}

impl Drop for CacheProcess {
    fn drop(&mut self) {
        basics::ignore_error(self.child.kill(), "it has ended already");
        basics::ignore_error(self.child.wait(), "it has been waited for already");
    }
}
