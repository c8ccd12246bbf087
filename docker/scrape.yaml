# The exporters that the collector of docker-compose.yml scrapes, in the format of prometheus.yml; see docs/reference/scraping.md.
scrape_configs: []
