use super::*;

#[test]
fn targets_follow_their_files_and_outlast_an_error() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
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
    write("prometheus.yml", job);
    let mut discovery = Discovery::new(vec![folder.path().join("prometheus.yml")]);
    let mut changes = || {
        let found = discovery.changes()?;
        let shown = |target: &Target| format!("{} {:?}", target.url, target.labels.values().collect::<Vec<_>>());
        Some((found.targets.iter().map(shown).collect::<Vec<_>>(), found.errors.len()))
    };
    let first = r#"http://blackbox:9115/probe?module=http&module=tls&target=https%3A%2F%2Fshop%2Fa ["https://shop/a", "probe"]"#.to_owned();
    let second = r#"http://blackbox:9115/probe?module=icmp&module=tls&target=db ["db", "probe", "eu"]"#.to_owned();
    assert_eq!((changes(), changes()), (Some((vec![first.clone()], 0)), None));
    write("a.json", r#"[{"targets": ["db"], "labels": {"zone": "eu", "__param_module": "icmp"}}]"#);
    let both = vec![first.clone(), second];
    assert_eq!(changes(), Some((both.clone(), 0)));
    write("a.json", r#"[{"targets": ["d"#);
    write("prometheus.yml", "scrape_configs: 7");
    assert_eq!(changes(), Some((both, 2)));
    write("prometheus.yml", job);
    std::fs::remove_file(folder.path().join("a.json")).unwrap();
    assert_eq!(changes(), Some((vec![first], 0)));
}
