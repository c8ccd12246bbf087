//! `file_sd_configs`: the targets in the files that match a pattern. A file with an error keeps its last valid targets.

use crate::config;
use discovery::TargetLabels;
use service::reload::{FileChange, FileSet, Settling};
use std::collections::BTreeMap;
use std::path::PathBuf;

pub(super) struct TargetFiles {
    pattern: PathBuf,
    versions: FileSet,
    files: BTreeMap<PathBuf, TargetFile>,
}

#[derive(Default)]
struct TargetFile {
    is_reported: bool,
    targets: Vec<TargetLabels>,
    error: Option<String>,
}

impl TargetFiles {
    pub(super) fn new(pattern: PathBuf) -> TargetFiles {
        let versions = FileSet::new(vec![config::parent_folder(&pattern).to_owned()]);
        TargetFiles { pattern, versions, files: BTreeMap::new() }
    }

    /// Reads the files that have changed, and calls `each` with their paths and their targets.
    pub(super) fn take_changes(&mut self, settling: Settling, each: &mut dyn FnMut(String, Vec<TargetLabels>)) {
        let paths = config::matching(&self.pattern);
        for (path, change) in self.versions.changes(&paths, settling, &config::read_text) {
            let FileChange::Read(text) = change else {
                self.files.remove(&path);
                each(path.display().to_string(), Vec::new());
                continue;
            };
            let targets = text.and_then(|text| config::parse_targets(&path, &text));
            let file = self.files.entry(path).or_default();
            file.error = targets.map(|targets| file.targets = targets).err();
            file.is_reported = false;
        }
        for (path, file) in self.files.iter_mut().filter(|(_, file)| !file.is_reported) {
            file.is_reported = true;
            let key = path.display().to_string();
            let mut targets = file.targets.clone();
            for labels in &mut targets {
                labels.push(("__meta_filepath".to_owned(), key.clone()));
            }
            each(key, targets);
        }
    }

    pub(super) fn rewind(&mut self) {
        for file in self.files.values_mut() {
            file.is_reported = false;
        }
    }

    pub(super) fn problems(&self) -> Vec<String> {
        self.files.values().filter_map(|file| file.error.clone()).collect()
    }
}
