//! What becomes of errors of accept(2).

use rustix::io::Errno;
use testkit::DEADLINE;

use super::*;

#[test]
fn errors_of_accept_end_nothing() {
    let of = |errno: Errno| after(&errno.into());
    assert_eq!(of(Errno::MFILE), AfterError::UseSpare);
    assert_eq!(of(Errno::NFILE), AfterError::UseSpare);
    assert_eq!(of(Errno::CONNABORTED), AfterError::Next);
    assert_eq!(of(Errno::NOBUFS), AfterError::Pause);
    assert_eq!(after(&io::Error::other("new")), AfterError::Pause);
}

#[tokio::test]
async fn out_of_descriptors_the_spare_one_closes_the_waiting_connection() {
    let socket = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = socket.local_addr().unwrap();
    let mut listener = Listener::new(socket, None).unwrap();
    let waiting = std::net::TcpStream::connect(address).unwrap();
    listener.bear(&Errno::MFILE.into()).await;
    waiting.set_read_timeout(Some(DEADLINE)).unwrap();
    let read = io::Read::read(&mut &waiting, &mut [0u8; 1]).unwrap();
    assert_eq!(read, 0, "the connection is closed instead of left hanging");
    assert!(listener.spare.is_some(), "the spare descriptor is taken back");
}
