//! A wire between the queue-bridge and its broker that can be cut at the worst moment.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// Frames of AMQP 0-9-1: a method of the class `basic`, and of those the confirm.
const METHOD: u8 = 1;
const BASIC_ACK: [u8; 4] = [0, 60, 0, 80];

pub(super) struct Proxy {
    address: SocketAddr,
    cuts: Arc<AtomicU32>,
}

impl Proxy {
    pub(super) fn before(broker: u16) -> Proxy {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let cuts = Arc::new(AtomicU32::new(0));
        let wanted = cuts.clone();
        std::thread::spawn(move || {
            for client in listener.incoming() {
                let client = client.unwrap();
                let Ok(server) = TcpStream::connect(("127.0.0.1", broker)) else { continue };
                let (from_client, to_server) = (client.try_clone().unwrap(), server.try_clone().unwrap());
                std::thread::spawn(move || pass_on(from_client, to_server));
                let wanted = wanted.clone();
                std::thread::spawn(move || pass_until_cut(server, client, &wanted));
            }
        });
        Proxy { address, cuts }
    }

    /// Where clients connect, and as whom.
    pub(super) fn url(&self) -> String {
        format!("amqp://guest:guest@{}/%2f", self.address)
    }

    /// Cuts the next connection on which the broker confirms a message, before the confirm has passed.
    pub(super) fn cut_at_confirm(&self) {
        self.cuts.fetch_add(1, Ordering::SeqCst);
    }

    /// Cuts that are still to come.
    pub(super) fn pending(&self) -> u32 {
        self.cuts.load(Ordering::SeqCst)
    }
}

fn pass_on(mut from: TcpStream, mut to: TcpStream) {
    basics::ignore_error(std::io::copy(&mut from, &mut to), "a side that has gone takes the other with it");
    basics::ignore_error(to.shutdown(Shutdown::Both), "it has gone already");
}

fn pass_until_cut(mut server: TcpStream, mut client: TcpStream, wanted: &AtomicU32) {
    while let Some(frame) = next_frame(&mut server) {
        let is_confirm = frame[0] == METHOD && frame[7..].starts_with(&BASIC_ACK);
        let take = |cuts: u32| cuts.checked_sub(1);
        if is_confirm && wanted.fetch_update(Ordering::SeqCst, Ordering::SeqCst, take).is_ok() {
            break;
        }
        if client.write_all(&frame).is_err() {
            break;
        }
    }
    for side in [&server, &client] {
        basics::ignore_error(side.shutdown(Shutdown::Both), "it has gone already");
    }
}

/// Kind, channel, length, that many bytes, and an end mark.
fn next_frame(from: &mut TcpStream) -> Option<Vec<u8>> {
    let mut frame = vec![0; 7];
    from.read_exact(&mut frame).ok()?;
    let length = u32::from_be_bytes(frame[3..7].try_into().unwrap());
    frame.resize(7 + usize::try_from(length).unwrap() + 1, 0);
    from.read_exact(&mut frame[7..]).ok()?;
    Some(frame)
}
