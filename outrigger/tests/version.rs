//! Runs the binary. Cargo builds it for a package with such a test, and the end-to-end tests of `cargo test --workspace` need that.

use std::process::Command;

#[test]
fn the_binary_prints_its_version() {
    let output = Command::new(env!("CARGO_BIN_EXE_outrigger")).arg("--version").output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert_eq!(String::from_utf8_lossy(&output.stdout), format!("outrigger {}\n", env!("CARGO_PKG_VERSION")));
}
