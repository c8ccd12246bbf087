global: { scrape_interval: 2s }
scrape_configs:
  - job_name: node
    scheme: https
    tls_config: { ca_file: authority.pem }
    static_configs: [{ targets: ["@NODE@"], labels: { zone: eu } }]
  - job_name: node-unverified
    scheme: https
    tls_config: { insecure_skip_verify: true }
    params: { "collect[]": [loadavg, uname] }
    static_configs: [{ targets: ["@NODE@"] }]
    relabel_configs:
      - { source_labels: [__address__], regex: '(.+):\d+', target_label: instance, replacement: "host-${1}" }
      - { source_labels: [__address__], action: hashmod, modulus: 1000, target_label: shard }
  - job_name: haproxy
    static_configs: [{ targets: ["@HAPROXY@"] }]
  - &odd
    job_name: odd
    basic_auth: { username: anna, password: open }
    static_configs: [{ targets: ["@ODD@"] }]
    metric_relabel_configs:
      - { source_labels: [__name__], regex: noise_.*, action: drop }
      - { source_labels: [pod], action: lowercase, target_label: name }
      - { regex: pod, action: labeldrop }
  - { <<: *odd, job_name: odd-honoured, honor_labels: true }
