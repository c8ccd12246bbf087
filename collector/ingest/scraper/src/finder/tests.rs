use super::*;
use crate::target::Stage;
use serde_json::json;
use tempfile::TempDir;

/// A finder of the targets in a folder.
struct Folder {
    folder: TempDir,
    finder: Finder,
}

impl Folder {
    fn new(config: &str) -> Folder {
        let folder = tempfile::tempdir().unwrap();
        let finder = Finder::new(vec![folder.path().join("prometheus.yml")], Shard::ONLY, &MemoryBudget::new(0));
        let folder = Folder { folder, finder: Finder { settling: Settling::NONE, ..finder } };
        folder.write("prometheus.yml", config);
        folder
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.folder.path().join(name), text).unwrap();
    }

    /// The URL and the values of the labels of each target, and the number of errors.
    fn changes(&mut self) -> Option<(Vec<String>, usize)> {
        let found = self.finder.changes()?;
        let shown = |target: &Arc<Target>| format!("{} {:?}", target.url, target.labels.values().collect::<Vec<_>>());
        Some((found.targets.iter().map(shown).collect(), found.errors.len()))
    }
}

const FROM_FILE: &str = "scrape_configs: [{job_name: a, file_sd_configs: [{files: [a.json]}]}]";

#[test]
fn targets_follow_their_files_and_outlast_an_error() {
    let job = "
scrape_configs:
- job_name: probe
  metrics_path: /probe
  params: {module: [http, tls]}
  static_configs: [{targets: ['https://shop/a', 'https://shop/a', skipped]}]
  file_sd_configs: [{files: ['*.json']}]
  relabel_configs:
  - {source_labels: [__address__], regex: skipped, action: drop}
  - {source_labels: [__address__], target_label: __param_target}
  - {source_labels: [__param_target], target_label: instance}
  - {target_label: __address__, replacement: 'blackbox:9115'}";
    let mut folder = Folder::new(job);
    let first = r#"http://blackbox:9115/probe?module=http&module=tls&target=https%3A%2F%2Fshop%2Fa ["https://shop/a", "probe"]"#.to_owned();
    let second = r#"http://blackbox:9115/probe?module=icmp&module=tls&target=db ["db", "probe", "eu"]"#.to_owned();
    assert_eq!((folder.changes(), folder.changes()), (Some((vec![first.clone()], 0)), None));
    folder.write("a.json", r#"[{"targets": ["db"], "labels": {"zone": "eu", "__param_module": "icmp"}}]"#);
    let both = vec![first.clone(), second];
    assert_eq!(folder.changes(), Some((both.clone(), 0)));
    folder.write("a.json", r#"[{"targets": ["d"#);
    folder.write("prometheus.yml", "scrape_configs: 7");
    assert_eq!(folder.changes(), Some((both.clone(), 2)));
    folder.write("prometheus.yml", job);
    assert_eq!(folder.changes(), Some((both, 1)));
    std::fs::remove_file(folder.folder.path().join("a.json")).unwrap();
    assert_eq!(folder.changes(), Some((vec![first], 0)));
}

#[test]
fn a_change_in_a_group_relabels_only_its_new_targets() {
    let mut folder = Folder::new(FROM_FILE);
    folder.write("a.json", r#"[{"targets": ["a:1", "b:1", "c:1"]}]"#);
    let before = folder.finder.changes().unwrap().targets;
    folder.write("a.json", r#"[{"targets": ["c:1", "fd00::1", "a:1"]}]"#);
    let after = folder.finder.changes().unwrap().targets;
    assert!(Arc::ptr_eq(&before[2], &after[0]) && Arc::ptr_eq(&before[0], &after[2]));
    assert_eq!(after[1].url.as_str(), "http://[fd00::1]/metrics");
}

#[test]
fn a_finished_pod_does_not_hide_a_running_one_with_its_address() {
    let mut folder = Folder::new(FROM_FILE);
    let ended = json!({"targets": ["a:1", "b:1"], "labels": {discovery::ENDED_LABEL: "true"}});
    folder.write("a.json", &json!([ended, {"targets": ["b:1"]}]).to_string());
    let stages: Vec<Stage> = folder.finder.changes().unwrap().targets.iter().map(|target| target.stage).collect();
    assert_eq!(stages, [Stage::Ended, Stage::Live]);
}

#[test]
fn targets_beyond_the_limit_are_reported_and_return_when_others_leave() {
    let mut folder = Folder::new("scrape_configs: [{job_name: a, file_sd_configs: [{files: ['*.json']}]}]");
    folder.changes();
    folder.finder.capacity.limit = 2;
    folder.write("a.json", r#"[{"targets": ["a:1", "b:1"]}]"#);
    folder.write("b.json", r#"[{"targets": ["c:1"]}]"#);
    assert_eq!(folder.changes().map(|(targets, errors)| (targets.len(), errors)), Some((2, 1)));
    folder.write("a.json", "[]");
    assert_eq!(folder.changes(), Some((vec![r#"http://c:1/metrics ["c:1", "a"]"#.to_owned()], 0)));
}

#[tokio::test]
async fn a_job_keeps_its_targets_until_its_new_source_has_answered() {
    let mut folder = Folder::new("scrape_configs: [{job_name: a, static_configs: [{targets: ['a:1']}]}]");
    let before = folder.changes();
    // The runtime has one thread, so the request cannot begin before this test waits.
    folder.write("prometheus.yml", "scrape_configs: [{job_name: a, http_sd_configs: [{url: 'http://a.invalid'}]}]");
    assert_eq!(folder.changes(), before);
    folder.write("prometheus.yml", FROM_FILE);
    assert_eq!(folder.changes(), Some((Vec::new(), 0)));
}

#[test]
fn the_list_shows_no_secret_of_a_path_or_of_a_parameter_that_is_a_label() {
    let job = "
scrape_configs:
- job_name: a
  metrics_path: /api/quokka/metrics
  params: {site: [wombat], module: [icmp]}
  static_configs: [{targets: ['a:1']}]
  relabel_configs:
  - {regex: __param_(.+), action: labelmap}
  - {source_labels: [__metrics_path__], target_label: path}";
    let target = Folder::new(job).finder.changes().unwrap().targets.remove(0);
    assert_eq!(target.shown_url, "http://a:1/api/<secret>/metrics?module=icmp&site=<secret>");
    let listed = format!("{:?} {}", target.shown_labels(), target.discovered);
    assert!(!listed.contains("quokka") && !listed.contains("wombat") && listed.contains("icmp"), "{listed}");
    assert_eq!(target.url.as_str(), "http://a:1/api/quokka/metrics?module=icmp&site=wombat");
}
