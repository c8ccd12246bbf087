use super::*;
use crate::tidy::Tree;

/// The files below a folder of the repository.
fn files_below(folder: &str) -> Vec<std::path::PathBuf> {
    let mut files = Vec::new();
    let mut folders = vec![crate::repository().join(folder)];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() { folders.push(path) } else { files.push(path) }
        }
    }
    files
}

#[test]
fn every_target_is_built_has_seeds_and_is_replayed_by_the_test_command() {
    let manifest = fs::read_to_string(crate::repository().join(MANIFEST)).unwrap();
    let tests: Vec<String> = ["base", "cache-proxy", "collector", "queue-bridge"]
        .into_iter()
        .flat_map(files_below)
        .filter(|path| path.extension().is_some_and(|extension| extension == "rs"))
        .map(|path| fs::read_to_string(path).unwrap())
        .filter(|text| text.contains("fuzz_corpus::"))
        .collect();
    let targets: Vec<String> = files_below("tests/fuzz/targets")
        .iter()
        .map(|path| path.file_stem().unwrap().to_string_lossy().into_owned())
        .collect();
    assert!(targets.len() >= 13, "{targets:?}");
    assert_eq!(targets.len(), manifest.matches("[[bin]]").count(), "{targets:?}");
    for target in targets {
        assert!(manifest.contains(&format!("path = \"targets/{target}.rs\"")), "{target} is not in {MANIFEST}");
        assert!(
            files_below("tests/fuzz/corpus").iter().any(|path| path.parent().unwrap().ends_with(&target)),
            "{target} has no seed"
        );
        let name = format!("\"{target}\"");
        assert!(tests.iter().any(|text| text.contains(&name)), "no test replays the seeds of {target}");
    }
}

/// No suite compiles the targets, so this catches an entry point that was renamed or deleted.
#[test]
fn every_entry_point_that_a_target_calls_exists() {
    let tree = Tree::read(&crate::repository()).unwrap();
    let sources = tree.rust_files();
    let mut checked_count = 0;
    for (target, text) in tree.files.iter().filter(|(path, _)| path.starts_with("tests/fuzz/targets/")) {
        let words = text.split(|next: char| !next.is_alphanumeric() && next != '_' && next != ':');
        for path in words.filter(|word| word.contains("::fuzz") && !word.starts_with("libfuzzer_sys::")) {
            let crate_name = path.split("::").next().unwrap().replace('_', "-");
            let item = path.rsplit("::").next().unwrap();
            let declarations = [format!("pub fn {item}("), format!("pub struct {item} "), format!("pub const {item}:")];
            let mut files = sources.iter().filter(|file| file.crate_name == crate_name);
            let exists = files.any(|file| declarations.iter().any(|declaration| file.code.contains(declaration)));
            assert!(exists, "{target} uses {path}, which does not exist");
            checked_count += 1;
        }
    }
    assert!(checked_count >= 40, "{checked_count}");
}
