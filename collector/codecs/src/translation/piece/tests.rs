use super::*;

#[test]
fn a_piece_never_ends_between_a_key_and_its_secret() {
    for pair in [r#""password": "hunter2""#, "Authorization: Basic a2ltOmE=", "--password hunter2", "Bearer a1b2c3d4e5"]
    {
        for inside in 0..=pair.len() {
            let before = "a ".repeat(LINE_BYTES_MAX / 2);
            let before = &before[inside + 1..];
            let line = format!("{before} {pair} and more words");
            let (first, later) = line.split_at(piece_length(line.as_bytes()));
            assert!(first.ends_with(pair) || later.contains(pair), "{later}");
        }
    }
}
