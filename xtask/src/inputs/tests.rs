use super::*;
use crate::suites::{SUITES, named};

const FILES: &[(&str, &str)] = &[
    ("Cargo.toml", "[workspace]\nmembers = ['base/wal', 'resp', 'cache-proxy', 'unused', 'outrigger', 'tests']"),
    ("base/wal/Cargo.toml", "package.name = 'wal'"),
    (
        "base/wal/src/lib.rs",
        "#[cfg(test)]\nmod tests;\nconst HELP: &str = include_str!(\"../../../docs/built-in.md\");",
    ),
    ("base/wal/src/tests.rs", "mod suite_proofs {}"),
    ("resp/Cargo.toml", "package.name = 'resp'\ndependencies.wal.workspace = true"),
    ("resp/src/lib.rs", "const ERROR: &str = \"see docs/guide.md\";"),
    ("resp/src/tests.rs", "fn a() { costly_cases(9) }"),
    ("base/wal/src/log/tests.rs", "fn a() { costly_cases(9) }"),
    ("cache-proxy/Cargo.toml", "package.name = 'cache-proxy'\ndev-dependencies.unused.workspace = true"),
    ("unused/Cargo.toml", "package.name = 'unused'"),
    ("outrigger/Cargo.toml", "package.name = 'outrigger'\ndependencies.resp.workspace = true"),
    ("outrigger/src/main.rs", ""),
    ("tests/Cargo.toml", "package.name = 'tests'"),
    (
        "tests/e2e/main.rs",
        "mod cache;\nmod other;\nmod suite_proxy {\n    mod proxy;\n}\nmod suite_sdks {\n    mod shop;\n}",
    ),
    ("tests/e2e/cache.rs", "mod jobs;\nuse crate::calls::ask;"),
    ("tests/e2e/cache/jobs.rs", "mod suite_redis { fn a() { run(\"tests/real-input/jobs/run.py\", \"collector\") } }"),
    ("tests/e2e/calls.rs", "use tests::senders::send;\nfn a() { read(format!(\"dashboards/{name}.json\")) }"),
    ("tests/e2e/other.rs", "mod suite_browser {}"),
    ("tests/e2e/proxy.rs", ""),
    ("tests/e2e/shop.rs", ""),
    ("tests/src/senders.rs", ""),
    ("tests/real-input/jobs/run.py", "open(f'{root}/docker/redis.conf')\nask('command', 'docs')"),
    ("tests/real-input/jobs/requirements.txt", ""),
    ("tests/real-input/mesh/envoy.yaml", ""),
    ("dashboards/cache.json", ""),
    ("docker/redis.conf", ""),
    ("docs/built-in.md", ""),
    ("docs/guide.md", ""),
];

fn sources() -> Sources {
    let mut tree = Tree::default();
    tree.files = FILES.iter().map(|(path, text)| (path.to_string(), text.to_string())).collect();
    Sources::new(tree)
}

#[track_caller]
fn check(suite: &str, path: &str, distance: Option<Distance>) {
    assert!(FILES.iter().any(|(known, _)| *known == path));
    assert_eq!(sources().inputs(named(suite).unwrap()).distance(path), distance, "{suite}: {path}");
}

#[test]
fn a_suite_depends_on_the_product_code_that_it_links_and_on_no_unit_test() {
    check("redis", "resp/src/lib.rs", Some(0));
    check("redis", "base/wal/src/lib.rs", Some(1));
    check("redis", "outrigger/src/main.rs", Some(FAR));
    check("redis", "base/wal/src/tests.rs", None);
    check("redis", "unused/Cargo.toml", None);
    check("proofs", "base/wal/src/tests.rs", Some(1));
}

#[test]
fn a_suite_depends_on_its_own_end_to_end_tests_and_on_the_modules_that_they_import() {
    check("redis", "tests/e2e/cache.rs", Some(0));
    check("redis", "tests/e2e/calls.rs", Some(SUPPORT));
    check("redis", "tests/src/senders.rs", Some(SUPPORT));
    check("redis", "tests/e2e/other.rs", None);
    check("proxy", "tests/e2e/proxy.rs", Some(0));
    check("proxy", "tests/e2e/shop.rs", None);
}

#[test]
fn a_suite_depends_on_the_files_that_its_tests_and_scripts_name() {
    check("redis", "tests/real-input/jobs/requirements.txt", Some(0));
    check("redis", "docker/redis.conf", Some(0));
    check("redis", "dashboards/cache.json", Some(SUPPORT));
    check("redis", "tests/real-input/mesh/envoy.yaml", None);
    check("redis", "docs/built-in.md", Some(1));
    check("redis", "docs/guide.md", None);
}

#[test]
fn the_costly_cases_of_a_crate_run_in_exactly_one_suite() {
    for (suite, crate_name) in [(PROOFS, "wal"), (PROPERTIES, "resp")] {
        assert_eq!(sources().crates_with_unit_tests(named(suite).unwrap()), BTreeSet::from([crate_name.to_string()]));
    }
}

#[test]
fn a_suite_with_a_check_depends_on_everything() {
    for (path, _) in FILES {
        assert!(sources().inputs(named("default").unwrap()).distance(path).is_some(), "{path}");
    }
}

/// The default tests skip every suite, so no command would run such a test.
#[test]
fn every_module_of_a_suite_in_this_repository_is_in_a_program_that_the_suite_runs() {
    use crate::suites::{Programs, SUITE_PREFIX};
    let sources = Sources::new(Tree::read(&crate::repository()).unwrap());
    for file in sources.rust_files.values() {
        for line in file.code.lines() {
            let Some((_, rest)) = line.split_once(&format!("mod {SUITE_PREFIX}")) else { continue };
            let name = rest.trim_end_matches([' ', '{', ';']).replace('_', "-");
            let suite = named(&name).unwrap_or_else(|failure| panic!("{}: {failure}", file.path));
            let is_run = suite.selections().any(|selection| match selection.programs {
                Programs::EndToEnd => file.crate_name == E2E_CRATE,
                Programs::Optimised => file.crate_name != E2E_CRATE,
                Programs::All => true,
            });
            assert!(is_run, "the suite `{name}` does not run the tests of {}", file.path);
        }
    }
    for subject in SUITES.iter().flat_map(|suite| suite.subjects) {
        assert!(sources.member(subject).is_some(), "there is no crate `{subject}`");
    }
}
