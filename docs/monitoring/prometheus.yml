global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: parley
    static_configs:
      - targets: ["127.0.0.1:2057"] # --metrics of each server
# To get the alerts in a room, run Alertmanager with alertmanager.yml, and name it here:
# alerting:
#   alertmanagers:
#     - static_configs:
#         - targets: ["127.0.0.1:9093"]
