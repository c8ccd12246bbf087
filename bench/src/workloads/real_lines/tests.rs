use super::*;
use std::collections::HashSet;

fn lines(counts: &[usize], records: u64) -> Lines {
    let text = |server: usize, count| (0..count).map(|line| format!("line {line} of {server}\n\n")).collect();
    let servers =
        counts.iter().enumerate().map(|(number, count)| Server::new(number.to_string(), text(number, *count)));
    Lines::new(servers.collect(), records, Timestamp(1_700_000_000_000_000_000)).unwrap()
}

#[test]
fn no_line_comes_again_while_there_are_others() {
    let lines = lines(&[100, 5_000, 20_000], 9_000);
    let distinct: HashSet<(u32, u32)> = lines.order.iter().copied().collect();
    assert_eq!(distinct.len(), 9_000);
    assert!(distinct.iter().all(|(server, line)| (*line as usize) < lines.servers[*server as usize].lines.len()));
    assert_eq!(shares(&[100, 5_000, 20_000], 9_000), [100, 4_450, 4_450]);
    assert_eq!(shares(&[100, 300], 1_000), [250, 750]);
}

#[test]
fn every_server_logs_through_the_whole_day() {
    let lines = lines(&[100, 5_000, 20_000], 9_000);
    for part in lines.order.chunks(1_000) {
        let servers: HashSet<u32> = part.iter().map(|(server, _)| *server).collect();
        assert_eq!(servers.len(), 3);
    }
}

#[test]
fn a_request_holds_its_lines_in_order_and_is_the_same_whenever_it_is_made() {
    let lines = lines(&[4_000], 2_000);
    let request = lines.request(1);
    assert_eq!(request, lines.request(1));
    let batch = codecs::otlp::records::decode(Signal::Logs, &request, &[]).unwrap();
    assert_eq!(batch.body.len(), 1_000);
    assert_eq!((batch.body.get(0), batch.body.get(999)), ("line 1000 of 0", "line 1999 of 0"));
}
