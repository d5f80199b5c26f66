# Scrapes the instances of the service "web" (docs/dns.md).
scrape_configs:
  - job_name: web
    http_sd_configs:
      - url: http://127.0.0.1:2171/troupe/services/web
        refresh_interval: 5s
