use super::*;

fn refused_lines(code: &str) -> Vec<usize> {
    let file = RustFile::new("base/wal/src/log.rs", &format!("//! A file.\n    {code}\n"), "wal");
    check_file(&file).iter().filter_map(|finding| finding.line).collect()
}

#[test]
fn packed_statements_are_refused_at_their_first_line() {
    for code in [
        "let (a, mut b) = (f(x, y), \")\");",
        "let (a, b): (Map<u8, u8>, _) =\n (\n x,\n y,\n );",
        "(self.a, b[0]) = (x, y);",
        "items.iter().for_each(|(a, b)| send(a, b));",
        "items.for_each(\n move |item| send(item),\n );",
        "let a = value.filter(|_| is_open(x))?;",
        "fn run(&self, (from, to): (u64, u64)) {}",
        "fn run<F: Fn(u8)>(\n f: F,\n (from, to): Range,\n ) {}",
        "let mut add = move |a| {\n a;\n b;\n c;\n d\n };",
    ] {
        assert_eq!(refused_lines(code), [2], "{code}");
    }
}

#[test]
fn ordinary_code_that_looks_similar_is_allowed() {
    for code in [
        "let (a, b) = split(x, y);",
        "let (a, b) = (0..9).partition(f);",
        "let (a, b) = (self.split)(x, y);",
        "let (Some(a), Some(b)) = (x, y) else { return };",
        "(a, b) => (x, y),",
        "table.for_each(|key, value| put(key, value))?;",
        "let passed = (0..9).filter(|_| attempt()).count();",
        "fn run(range: (u64, u64), map: Map<u8, (u8, u8)>) {}",
        "let add = |a| {\n a;\n b;\n c\n };",
        "// let (a, b) = (x, y);",
    ] {
        assert!(refused_lines(code).is_empty(), "{code}");
    }
}
