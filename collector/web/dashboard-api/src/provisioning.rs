//! Reads dashboards from the YAML files of a folder.
//!
//! Always true: a file with an error affects no other file, and its last valid version stays in effect.
//!
//! Start at [`DashboardFolder::reload`].

use crate::dashboard::Dashboard;
use crate::file::InvalidDashboard;
use crate::limits::{FILE_BYTES_MAX, PROVISIONED_FILES_MAX};
use basics::TenantName;
use service::reload::{FileChange, FileSet, Settling};
use std::collections::BTreeMap;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use wording::Wording;

/// A folder of dashboards, as it was when it was last read.
pub struct DashboardFolder {
    path: PathBuf,
    pub(crate) tenant: TenantName,
    versions: FileSet,
    /// By file name.
    files: BTreeMap<String, ProvisionedFile>,
    /// Why some or all files are not read.
    problem: Option<Wording>,
}

#[derive(Default)]
struct ProvisionedFile {
    last_valid: Option<Dashboard>,
    problems: Vec<Wording>,
}

/// The dashboards of a folder.
#[derive(Debug, Default)]
pub(crate) struct Provisioned {
    /// By the name of the dashboard, each with the name of its file.
    pub(crate) dashboards: BTreeMap<String, (String, Dashboard)>,
    pub(crate) problems: Vec<Wording>,
}

impl DashboardFolder {
    /// Describes the folder that provisions a tenant's dashboards. Nothing is read yet.
    pub fn new(path: PathBuf, tenant: TenantName) -> DashboardFolder {
        let versions = FileSet::new(vec![path.clone()]);
        DashboardFolder { path, tenant, versions, files: BTreeMap::new(), problem: None }
    }

    /// Reads the files that have changed, and returns whether anything has changed. Blocks for the disk.
    pub fn reload(&mut self, settling: Settling) -> bool {
        let previous_problem = self.problem.take();
        let mut names = match file_names(&self.path) {
            Ok(names) => names,
            Err(error) => {
                self.problem = Some(wording::dashboard::folder_unreadable(error));
                return self.problem != previous_problem;
            }
        };
        if names.len() > PROVISIONED_FILES_MAX {
            names.truncate(PROVISIONED_FILES_MAX);
            self.problem = Some(wording::dashboard::too_many_files(PROVISIONED_FILES_MAX));
        }
        let paths: Vec<PathBuf> = names.iter().map(|name| self.path.join(name)).collect();
        let changes = self.versions.changes(&paths, settling, &|path| read_text(&file_name(path), path));
        let has_changed = self.problem != previous_problem || !changes.is_empty();
        for (path, change) in changes {
            let name = file_name(&path);
            match change {
                FileChange::Read(text) => self.files.entry(name.clone()).or_default().update(&name, text),
                FileChange::Removed => {
                    self.files.remove(&name);
                }
            }
        }
        has_changed
    }

    /// The number of valid dashboards, and all errors.
    pub fn report(&self) -> (usize, Vec<String>) {
        let Provisioned { dashboards, problems } = self.provisioned();
        (dashboards.len(), Wording::in_english(&problems))
    }

    pub(crate) fn provisioned(&self) -> Provisioned {
        let mut all = Provisioned { problems: Vec::from_iter(self.problem.clone()), ..Provisioned::default() };
        for (file_name, file) in &self.files {
            all.problems.extend(file.problems.iter().cloned());
            let Some(dashboard) = &file.last_valid else { continue };
            let name = &dashboard.name;
            if let Some((first, _)) = all.dashboards.get(name) {
                all.problems.push(wording::dashboard::name_in_two_files(file_name, first, name));
            } else {
                all.dashboards.insert(name.clone(), (file_name.clone(), dashboard.clone()));
            }
        }
        all
    }
}

impl ProvisionedFile {
    fn update(&mut self, name: &str, text: Result<String, String>) {
        self.problems.clear();
        match parse(name, text) {
            Ok(dashboard) => self.last_valid = Some(dashboard),
            Err(invalid) => self.problems = invalid.problems,
        }
    }
}

/// Reads and validates one file.
pub fn read_dashboard_file(path: &Path) -> Result<Dashboard, InvalidDashboard> {
    let name = path.display().to_string();
    parse(&name, read_text(&name, path))
}

fn parse(name: &str, text: Result<String, String>) -> Result<Dashboard, InvalidDashboard> {
    let text = text.map_err(|problem| InvalidDashboard { problems: vec![problem.into()] })?;
    Dashboard::from_yaml(name, &text)
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// The YAML files of a folder, sorted. Hidden names are those of editors, and of the versions of a Kubernetes volume.
fn file_names(folder: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_yaml = name.ends_with(".yaml") || name.ends_with(".yml");
        // Opening a pipe would block. A file that cannot be examined is kept, so that it is reported.
        let is_file = entry.path().metadata().map_or(true, |metadata| metadata.is_file());
        if is_yaml && is_file && !name.starts_with('.') {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}

/// `name` stands for the file in an error, which callers of the API may see.
fn read_text(name: &str, path: &Path) -> Result<String, String> {
    let mut text = String::new();
    let file = std::fs::File::open(path);
    match file.and_then(|file| file.take(FILE_BYTES_MAX as u64 + 1).read_to_string(&mut text)) {
        Ok(length) if length <= FILE_BYTES_MAX => Ok(text),
        Ok(_) => Err(format!("{name}: the file is larger than {FILE_BYTES_MAX} bytes; split the dashboard")),
        Err(error) => Err(format!("{name}: cannot read the file: {error}")),
    }
}

#[cfg(test)]
mod tests;
