# Prometheus for three nodes on this machine, with the alerts next to this file:
#
#   prometheus --config.file cluster-configs/monitoring/prometheus.yaml --storage.tsdb.path ./data/prometheus
#
# The nodes listen for it at `admin` in their configuration. docs/operate/metrics.md shows the settings for TLS.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yaml

scrape_configs:
  # The alerts expect this name.
  - job_name: lockkeeper
    static_configs:
      - targets: ["127.0.0.1:7301", "127.0.0.1:7302", "127.0.0.1:7303"]
