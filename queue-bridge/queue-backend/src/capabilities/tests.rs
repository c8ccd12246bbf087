#![allow(clippy::unwrap_used)]

use super::table;

const BEGIN: &str = "<!-- written from queue-bridge/queue-backend/src/capabilities.rs -->\n";
const END: &str = "<!-- end -->\n";

#[test]
fn the_page_of_the_documentation_has_the_table_of_capabilities() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/queue.md");
    let page = std::fs::read_to_string(path).unwrap();
    let (before, rest) = page.split_once(BEGIN).unwrap();
    let (written, after) = rest.split_once(END).unwrap();
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        std::fs::write(path, format!("{before}{BEGIN}{}{END}{after}", table())).unwrap();
    } else {
        assert_eq!(written, table(), "write the table with UPDATE_EXPECT=1, then read the difference");
    }
}
