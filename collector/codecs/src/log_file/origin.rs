//! What the path of a file says about its records.

use crate::pod_name;
use crate::translation::Attributes;

/// Names of files that say less than the name of their folder, as in `nginx/access.log`.
const GENERAL_NAMES: [&str; 12] = [
    "access",
    "error",
    "errors",
    "app",
    "application",
    "out",
    "output",
    "stdout",
    "stderr",
    "current",
    "server",
    "production",
];
/// Folders that say nothing.
const GENERAL_FOLDERS: [&str; 6] = ["log", "logs", "var", "tmp", "root", ""];

/// The resource of a file's records.
#[derive(Debug, Clone, Default)]
pub struct Origin {
    /// The service of all records, whatever they say.
    service: Option<String>,
    /// The service of records that name none.
    file_service: String,
    attributes: Vec<(String, String)>,
}

impl Origin {
    /// The origin of the file at an absolute `path`, or of a pipe if the path is empty. `service` is the user's choice.
    pub fn new(path: &str, service: Option<&str>, attributes: Vec<(String, String)>) -> Origin {
        let mut origin =
            Origin { service: service.map(str::to_owned), file_service: service_in(path).to_owned(), attributes };
        let mut add = |key: &str, value: &str| origin.attributes.push((key.to_owned(), value.to_owned()));
        add("log.file.path", path);
        if let Some((namespace, pod, container)) = pod_in(path) {
            let workload = pod_name::workload(pod, None);
            let names = [("k8s.namespace.name", namespace), ("k8s.pod.name", pod), ("k8s.container.name", container)];
            names.into_iter().chain(workload).for_each(|(key, value)| add(key, value));
            origin.service.get_or_insert_with(|| workload.map_or(container, |(_, name)| name).to_owned());
        }
        origin
    }

    /// The service of a line of this program; `None` if neither the user, the path nor a wrapper names one.
    pub(super) fn service_of<'a>(&'a self, program: &'a str) -> Option<&'a str> {
        self.service.as_deref().or(Some(program).filter(|program| !program.is_empty()))
    }

    pub(super) fn file_service(&self) -> &str {
        &self.file_service
    }

    pub(super) fn describe(&self, resource: &mut Attributes<'_, '_>) {
        self.attributes.iter().for_each(|(key, value)| resource.text(key, value));
    }
}

/// `shop` for `shop.log`, `shop-2026-12-29.log.gz` and `shop/error.log.1`.
fn service_in(path: &str) -> &str {
    let mut names = path.rsplit('/');
    let stem = names.next().and_then(|file| file.split('.').next()).unwrap_or("");
    let undated = stem.trim_end_matches(|last: char| last.is_ascii_digit() || matches!(last, '-' | '_'));
    let name = if stem.len() - undated.len() >= "-20261229".len() { undated } else { stem };
    let folder = || names.take(2).find(|folder| !GENERAL_FOLDERS.contains(folder) && !folder.starts_with('.'));
    match name {
        "" => "stdin",
        _ if GENERAL_NAMES.contains(&name) => folder().unwrap_or(name),
        _ => name,
    }
}

/// The namespace, pod and container in `pods/NAMESPACE_POD_UID/CONTAINER/0.log`, or in
/// `containers/POD_NAMESPACE_CONTAINER-ID.log`.
fn pod_in(path: &str) -> Option<(&str, &str, &str)> {
    let names: Vec<&str> = path.rsplit('/').take(4).collect();
    let three = |name| <[&str; 3]>::try_from(str::split(name, '_').collect::<Vec<_>>()).ok();
    match names[..] {
        [file, "containers", ..] => {
            let [pod, namespace, container] = three(file)?;
            Some((namespace, pod, container.rsplit_once('-')?.0))
        }
        [_, container, pod, "pods"] => three(pod).map(|[namespace, pod, _]| (namespace, pod, container)),
        _ => None,
    }
}
