# For the profile `host` of docker-compose.yml: the jobs of scrape.yaml, and the machine that runs the containers.
scrape_config_files: [scrape.yaml]
scrape_configs:
  - job_name: docker-host
    scrape_interval: 30s
    static_configs:
      - targets: ["node-exporter:9100"]
