# Alertmanager sends Parley's alerts to a room. `parley hook create ops alerts` prints the URL for api_url.
#
# A cluster without a majority takes no message, not even the alert that says so. Alertmanager repeats it until the cluster is back.
# Send the critical alerts by a second way, too.
route:
  receiver: parley
  group_by: [alertname]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 4h
receivers:
  - name: parley
    slack_configs:
      - api_url: https://chat.example.com/hooks/TOKEN
        send_resolved: true
        title: "{{ .CommonLabels.alertname }} {{ if .Alerts.Firing }}is firing{{ else }}is resolved{{ end }}"
        text: "{{ range .Alerts }}{{ if eq .Status $.Status }}{{ .Annotations.summary }}\n{{ end }}{{ end }}"
