# Do not edit: discovery init derives this file. ef927b2e
scrape_configs:
  - job_name: discovery
    metrics_path: /metrics
    scheme: https
    tls_config: { ca_file: ca.crt }
    authorization: { credentials_file: prometheus.token }
    static_configs:
      - targets: ["127.0.0.1:7172", "127.0.0.2:7172"]
  - job_name: discovery-apps
    metrics_path: /metrics/apps
    scheme: https
    tls_config: { ca_file: ca.crt }
    authorization: { credentials_file: prometheus.token }
    static_configs:
      - targets: ["127.0.0.1:7172", "127.0.0.2:7172"]
