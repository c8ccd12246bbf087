//! What the path of a file says about its records.

use crate::service_name;
use crate::translation::Attributes;
use basics::Timestamp;
use log_parser::layout::date_in_name;
use log_parser::pod_name;

const PATH_KEY: &str = "log.file.path";

/// The resource of a file's records.
#[derive(Debug, Clone, Default)]
pub struct Origin {
    /// The service of all records, whatever they say.
    service: Option<String>,
    /// The service of records that name none.
    file_service: String,
    /// The midnight of a date in the file's name, read as UTC.
    date: Option<Timestamp>,
    attributes: Vec<(String, String)>,
    /// It is a pipe, or its name has the extension `.csv` or `.tsv`.
    pub(super) may_be_table: bool,
}

impl Origin {
    /// The origin of the file at an absolute `path`, or of a pipe if the path is empty. `service` is the user's choice.
    pub fn new(path: &str, service: Option<&str>, attributes: Vec<(String, String)>) -> Origin {
        let mut origin = Origin {
            service: service.map(str::to_owned),
            file_service: service_name::from_path(path).to_owned(),
            date: path.rsplit('/').next().and_then(date_in_name),
            attributes,
            may_be_table: path.is_empty() || is_table_name(path.rsplit('/').next().unwrap_or(path)),
        };
        let mut add = |key: &str, value: &str| origin.attributes.push((key.to_owned(), value.to_owned()));
        add(PATH_KEY, path);
        if let Some((namespace, pod, container)) = pod_in(path) {
            let workload = pod_name::workload(pod, None);
            let names = [("k8s.namespace.name", namespace), ("k8s.pod.name", pod), ("k8s.container.name", container)];
            for (key, value) in names.into_iter().chain(workload) {
                add(key, value);
            }
            origin.service.get_or_insert_with(|| workload.map_or(container, |(_, name)| name).to_owned());
        }
        origin
    }

    /// The service of a line of this program; `None` if neither the user, the path nor a wrapper names one.
    pub(super) fn service_for<'a>(&'a self, program: &'a str) -> Option<&'a str> {
        self.service.as_deref().or(Some(program).filter(|program| !program.is_empty()))
    }

    pub(super) fn path(&self) -> &str {
        self.attributes.iter().rfind(|(key, _)| key == PATH_KEY).map_or("", |(_, path)| path)
    }

    pub(super) fn date(&self) -> Option<Timestamp> {
        self.date
    }

    pub(super) fn file_service(&self) -> &str {
        &self.file_service
    }

    pub(super) fn describe(&self, resource: &mut Attributes<'_, '_>) {
        for (key, value) in &self.attributes {
            resource.text(key, value);
        }
    }
}

/// The namespace, pod and container in `pods/NAMESPACE_POD_UID/CONTAINER/0.log`, or in
/// `containers/POD_NAMESPACE_CONTAINER-ID.log`.
fn pod_in(path: &str) -> Option<(&str, &str, &str)> {
    let names: Vec<&str> = path.rsplit('/').take(4).collect();
    match names[..] {
        [file, "containers", ..] => {
            let [pod, namespace, container] = split_in_three(file)?;
            Some((namespace, pod, container.rsplit_once('-')?.0))
        }
        [_, container, pod, "pods"] => split_in_three(pod).map(|[namespace, pod, _]| (namespace, pod, container)),
        _ => None,
    }
}

/// Splits a name that has exactly two underscores.
fn split_in_three(name: &str) -> Option<[&str; 3]> {
    <[&str; 3]>::try_from(name.split('_').collect::<Vec<_>>()).ok()
}

/// True also for `orders.csv.gz` and `orders.CSV.1`.
fn is_table_name(name: &str) -> bool {
    let is_added = |extension: &&str| {
        matches!(*extension, "gz" | "zst" | "tar") || extension.starts_with(|first: char| first.is_ascii_digit())
    };
    let Some((_, extensions)) = name.split_once('.') else { return false };
    let extension = extensions.rsplit('.').find(|extension| !is_added(extension)).unwrap_or_default();
    extension.eq_ignore_ascii_case("csv") || extension.eq_ignore_ascii_case("tsv")
}
