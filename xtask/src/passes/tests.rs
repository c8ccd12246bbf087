use super::*;
use crate::suites::named;
use crate::tidy::Tree;

const TOOK: Duration = Duration::from_secs(7);

/// A repository with one crate and a guide, which is removed at the end of the test.
struct Checkout(PathBuf);

impl Checkout {
    fn new(name: &str) -> Checkout {
        let checkout = Checkout(std::env::temp_dir().join(format!("xtask-passes-{name}-{}", std::process::id())));
        checkout.write("Cargo.toml", "workspace.members = ['outrigger']");
        checkout.write("outrigger/Cargo.toml", "package.name = 'outrigger'");
        checkout.write("outrigger/src/main.rs", "fn main() {}");
        checkout.write("docs/guide.md", "# Guide");
        checkout
    }

    fn write(&self, path: &str, text: &str) {
        files::write(&self.0.join(path), text).unwrap();
    }

    fn fingerprint_with(&self, suite: &str, compiler: &str) -> Fingerprint {
        let sources = Sources::new(Tree::read(&self.0).unwrap());
        let folder = self.0.join("target/passes");
        let passes =
            Passes { sources: &sources, repository: self.0.clone(), folder, environment: vec![compiler.into()] };
        Fingerprint::new(&passes, named(suite).unwrap())
    }

    fn fingerprint(&self, suite: &str) -> Fingerprint {
        self.fingerprint_with(suite, "rustc 1")
    }
}

impl Drop for Checkout {
    fn drop(&mut self) {
        files::remove_folder(&self.0).unwrap();
    }
}

#[test]
fn a_pass_stands_until_something_that_the_suite_depends_on_changes() {
    let checkout = Checkout::new("stands");
    assert_eq!(checkout.fingerprint("proxy").earlier_pass(), None);
    for suite in ["proxy", "default"] {
        assert!(checkout.fingerprint(suite).record_pass(TOOK).unwrap());
    }
    assert_eq!(checkout.fingerprint("bucket").earlier_pass(), None);
    assert_eq!(checkout.fingerprint_with("proxy", "rustc 2").earlier_pass(), None);

    checkout.write("docs/guide.md", "# Another guide");
    assert_eq!(checkout.fingerprint("proxy").earlier_pass(), Some(TOOK));
    assert_eq!(checkout.fingerprint("default").earlier_pass(), None);

    checkout.write("outrigger/src/new.rs", "");
    assert_eq!(checkout.fingerprint("proxy").earlier_pass(), None);
}

#[test]
fn a_failure_of_any_part_or_form_removes_the_earlier_pass() {
    let checkout = Checkout::new("failure");
    for coverage in [Coverage::ShortForm, Coverage::Other] {
        assert!(checkout.fingerprint("proxy").record_pass(TOOK).unwrap());
        checkout.fingerprint("proxy").record_run(coverage, || false).unwrap();
        assert_eq!(checkout.fingerprint("proxy").earlier_pass(), None, "{coverage:?}");
    }
}

#[test]
fn a_command_that_is_killed_in_the_middle_of_a_suite_leaves_no_pass() {
    let checkout = Checkout::new("killed");
    assert!(checkout.fingerprint("proxy").record_pass(TOOK).unwrap());
    let recorded = checkout.fingerprint("proxy").record_run(Coverage::ShortForm, || {
        // The next command would find this state if the process ended here.
        assert_eq!(checkout.fingerprint("proxy").earlier_pass(), None);
        true
    });
    recorded.unwrap();
    assert!(checkout.fingerprint("proxy").earlier_pass().is_some());
}

#[test]
fn a_pass_of_some_tests_or_of_the_long_form_neither_adds_nor_removes_a_record() {
    let checkout = Checkout::new("partial");
    checkout.fingerprint("proxy").record_run(Coverage::Other, || true).unwrap();
    assert_eq!(checkout.fingerprint("proxy").earlier_pass(), None);

    assert!(checkout.fingerprint("proxy").record_pass(TOOK).unwrap());
    checkout.fingerprint("proxy").record_run(Coverage::Other, || true).unwrap();
    assert_eq!(checkout.fingerprint("proxy").earlier_pass(), Some(TOOK));
}

#[test]
fn a_pass_is_not_recorded_when_a_file_changed_during_the_run() {
    let checkout = Checkout::new("during");
    let before = checkout.fingerprint("proxy");
    checkout.write("outrigger/src/main.rs", "fn main() { panic!() }");
    assert!(!before.record_pass(TOOK).unwrap());
    assert_eq!(before.earlier_pass(), None);
    assert_eq!(checkout.fingerprint("proxy").earlier_pass(), None);
}

#[test]
fn a_pass_is_not_recorded_when_a_file_was_changed_and_restored_during_the_run() {
    let checkout = Checkout::new("restored");
    let before = checkout.fingerprint("proxy");
    let file = fs::File::options().write(true).open(checkout.0.join("outrigger/src/main.rs")).unwrap();
    file.set_modified(SystemTime::now() + Duration::from_secs(1)).unwrap();
    assert!(!before.record_pass(TOOK).unwrap());
}
