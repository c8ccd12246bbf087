//! A TCP relay between clients and a server, whose connections a test can cut or silence.

use parking_lot::Mutex;
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

const BUFFER_BYTES: usize = 64 * 1024;
const SILENCE_INTERVAL: Duration = Duration::from_millis(20);

/// A relay on loopback. Its threads end with the process.
#[derive(Debug, Clone)]
pub struct Wire {
    /// Where clients connect.
    pub address: SocketAddr,
    open: Arc<Mutex<Vec<TcpStream>>>,
    is_silent: Arc<AtomicBool>,
}

impl Wire {
    /// Relays to a server, which need not run yet.
    ///
    /// # Errors
    /// When no port is free.
    pub fn to(server: SocketAddr) -> io::Result<Wire> {
        let listener = TcpListener::bind(crate::reserve_address()?)?;
        let wire = Wire { address: listener.local_addr()?, open: Arc::default(), is_silent: Arc::default() };
        let relay = wire.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                basics::ignore_error(relay.connect(client, server), "the client sees its connection close");
            }
        });
        Ok(wire)
    }

    /// Closes all connections. New ones are accepted.
    pub fn cut(&self) {
        for stream in self.open.lock().drain(..) {
            basics::ignore_error(stream.shutdown(Shutdown::Both), "it is closed already");
        }
    }

    /// Passes nothing on from now on, and closes nothing.
    pub fn silence(&self) {
        self.is_silent.store(true, Ordering::Relaxed);
    }

    /// Ends a silence. The connections of that time are cut, so that what was held back never arrives.
    pub fn restore(&self) {
        self.cut();
        thread::sleep(5 * SILENCE_INTERVAL);
        self.is_silent.store(false, Ordering::Relaxed);
    }

    fn connect(&self, client: TcpStream, server: SocketAddr) -> io::Result<()> {
        let server = TcpStream::connect(server)?;
        let mut open = self.open.lock();
        open.retain(|stream| stream.peer_addr().is_ok());
        for (from, to) in [(&client, &server), (&server, &client)] {
            from.set_nodelay(true)?;
            open.push(from.try_clone()?);
            let from = from.try_clone()?;
            let to = to.try_clone()?;
            let is_silent = self.is_silent.clone();
            thread::spawn(move || pass_on(from, to, &is_silent));
        }
        Ok(())
    }
}

fn pass_on(mut from: TcpStream, mut to: TcpStream, is_silent: &AtomicBool) {
    let mut buffer = vec![0; BUFFER_BYTES];
    loop {
        let length = from.read(&mut buffer).unwrap_or(0);
        while is_silent.load(Ordering::Relaxed) {
            thread::sleep(SILENCE_INTERVAL);
        }
        if length == 0 || to.write_all(&buffer[..length]).is_err() {
            break;
        }
    }
    for stream in [from, to] {
        basics::ignore_error(stream.shutdown(Shutdown::Both), "it is closed already");
    }
}
