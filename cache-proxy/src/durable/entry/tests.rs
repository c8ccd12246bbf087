use super::*;

#[test]
fn an_entry_is_read_as_it_was_written_and_not_when_it_was_cut() {
    let shop: TenantName = "shop".parse().unwrap();
    let self_tenant = TenantName::self_tenant();
    let mut body = Vec::new();
    append(&mut body, &shop, b"first");
    append(&mut body, &self_tenant, b"second");
    assert_eq!(decode(&body).unwrap(), [(shop, b"first".into()), (self_tenant, b"second".into())]);
    let boundaries = (1..body.len()).filter(|length| decode(&body[..*length]).is_some()).count();
    assert_eq!(boundaries, 2, "nothing, and the first part alone");
    assert_eq!((later_version(&body), later_version(&[9])), (None, Some(9)));
}

#[test]
fn a_long_entry_lies_in_pieces_and_counts_only_when_all_are_there() {
    let body: Vec<u8> = (0..10).collect();
    for most in 1..=11 {
        let pieces = pieces(Bytes::from(body.clone()), most);
        assert!(pieces.iter().all(|(_, piece)| piece.len() <= most));
        let mut joiner = Joiner::default();
        // One that was begun and has no end is followed by others.
        assert_eq!(joiner.join(FIRST_PIECE, vec![7]), Err(NotWhole::GoesOn));
        let mut joined: Vec<_> = pieces.iter().map(|(kind, piece)| joiner.join(*kind, piece.to_vec())).collect();
        assert_eq!(joined.pop(), Some(Ok(body.clone())), "{most}");
        assert!(joined.iter().all(|before| *before == Err(NotWhole::GoesOn)));
        assert_eq!(joiner.join(LAST_PIECE, vec![7]), Err(NotWhole::Unknown), "its beginning is gone");
    }
}
