# Example Prometheus configuration for a quorate cluster. To try it:
#   promtool check config prometheus.yaml
#   prometheus --config.file=prometheus.yaml
# For an existing Prometheus server, copy the scrape job into its configuration and add alerts.yaml to its rule files.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yaml]
scrape_configs:
  # Use one job per cluster. The alerts and the dashboard select jobs whose names start with "quorate".
  - job_name: quorate
    static_configs:
      - targets: ["lb1:7302", "lb2:7302", "lb3:7302"] # admin.address or metrics.address of all replicas
    # Required on the admin port if admin.tokens_file is set. Generate a token with `quorate tokens generate prometheus --role view`.
    # authorization: {credentials_file: /etc/prometheus/quorate.token}
