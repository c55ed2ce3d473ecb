# The scrape job can have any name. A target counts as a Parley server if its job is "parley", or if it has reported
# parley_running within the last day. Clusters that share a Prometheus must have different job or namespace labels.
groups:
  - name: parley
    rules:
      # The first part finds a cluster whose targets fail, or have vanished within a day. It matches running servers
      # by instance, so renaming the job does not trigger it. The second part fires if no server is known at all.
      - alert: ParleyClusterDown
        expr: >-
          (group by (job, namespace) (last_over_time(up{job="parley"}[1d]) or last_over_time(parley_running[1d]))
          unless on (job, namespace) (last_over_time(parley_running[1d]) and on (namespace, instance) parley_running == 1))
          or on () (absent(up{job="parley"}) and on () absent(parley_running))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No Parley server is running, so nobody can chat. Start the servers, or check their logs."
      - alert: ParleyServerDown
        expr: >-
          (up == 0 and on (job, namespace, instance) (up{job="parley"} or last_over_time(parley_running[1d])))
          or parley_running == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down. Check its log, or its disk if the process is running but logs nothing."
      # A server that has vanished from service discovery, as a pod without a node does, has no series. The others miss it.
      - alert: ParleyServerMissing
        expr: >-
          max by (job, namespace, peer) (parley_peer_linked) == 0
          unless on (job, namespace) (parley_running == 0 or
          (up == 0 and on (job, namespace, instance) (up{job="parley"} or last_over_time(parley_running[1d]))))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} is not connected to any other server. Run parleyd status."
      - alert: ParleyServerIsolated
        expr: >-
          (parley_has_leader == 0 unless parley_disk_stalled_seconds > 0)
          and on (job, namespace) (parley_has_leader == 1 unless parley_disk_stalled_seconds > 0)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the leader that the other servers follow. Check its network."
      - alert: ParleyNoLeader
        expr: >-
          (parley_has_leader == 0 unless parley_disk_stalled_seconds > 0)
          unless on (job, namespace) (parley_has_leader == 1 unless parley_disk_stalled_seconds > 0)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and all other servers have no leader. Run parleyd status."
      - alert: ParleyMajorityStalled
        expr: >-
          max by (job, namespace) (parley_voters_linked)
          - count by (job, namespace) (parley_disk_stalled_seconds > 0 and parley_is_voter == 1)
          <= max by (job, namespace) (parley_voters) / 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Too many disks are unresponsive to store a message. Check the disks. Parley resumes when they recover."
      # The next two use the verdict of parleyd status. An isolated server's verdict doesn't count.
      - alert: ParleyUnavailable
        expr: >-
          max by (job, namespace) (parley_cluster_available
          unless on (job, namespace, instance) ALERTS{alertname="ParleyServerIsolated", alertstate="firing"}) == 0
          unless on (job, namespace) ALERTS{alertname=~"ParleyNoLeader|ParleyMajorityStalled", alertstate="firing"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The cluster cannot accept messages. Run parleyd status to see the cause."
      - alert: ParleyDegraded
        expr: >-
          max by (job, namespace, cause) (parley_cluster_problem{
          cause=~"disk-errors|crash-loop|dns|broken-link|catching-up|slow-disk|flapping-link|packet-loss|slow-link"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The cluster needs attention ({{ $labels.cause }}). Run parleyd status to see the next step."
      - alert: ParleyDiskStalled
        expr: parley_disk_stalled_seconds > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is unresponsive. Check the disk. The server resumes when it recovers."
      - alert: ParleyDiskSlow
        expr: parley_save_p99_seconds > 1 unless parley_disk_stalled_seconds > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Syncs on {{ $labels.instance }} take over a second. Check its disk and any other programs that use it."
      # The next three need a tenth of the messages, and at least three, in every five minutes of ten. So one election fires none,
      # nor does one late message in a quiet team. Prometheus 2 has le="1", and Prometheus 3 has le="1.0".
      # A stalled server sends its clients to the others, so its failures do not count.
      - alert: ParleySendsFail
        expr: >-
          sum by (job, namespace) (
          increase(parley_send_duration_seconds_count{outcome="failed"}[5m]) unless ignoring (outcome) parley_disk_stalled_seconds > 0)
          >= clamp_min(sum by (job, namespace) (increase(parley_send_duration_seconds_count{outcome=~"stored|failed"}[5m])) / 10, 3)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Many attempts to send a message fail. Run parleyd status."
      - alert: ParleySendsSlow
        expr: >-
          sum by (job, namespace) (increase(parley_send_duration_seconds_count{outcome="stored"}[5m]))
          - sum by (job, namespace) (increase(parley_send_duration_seconds_bucket{outcome="stored", le=~"1|1.0"}[5m]))
          >= clamp_min(sum by (job, namespace) (increase(parley_send_duration_seconds_count{outcome="stored"}[5m])) / 10, 3)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Many messages take over a second to be stored. Check the servers' disks and processors, and the network between them."
      - alert: ParleyDeliveriesSlow
        expr: >-
          increase(parley_delivery_duration_seconds_count[5m])
          - ignoring (le) increase(parley_delivery_duration_seconds_bucket{le=~"1|1.0"}[5m])
          >= clamp_min(increase(parley_delivery_duration_seconds_count[5m]) / 10, 3)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Many messages take over a second to reach the devices on {{ $labels.instance }}. Check its disk, processor and network."
      - alert: ParleyDiskFillsUp
        expr: parley_disk_short == 1 or parley_disk_free_bytes < 2^30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has less than 1 GiB free. Free up disk space."
      - alert: ParleyDataDamaged
        expr: parley_damaged == 1 or parley_diverged == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has corrupt or diverged data. Run parleyd status and check its disk."
      - alert: ParleyBackupMissing
        expr: parley_backup_failed == 1 or parley_backup_age_seconds > 2 * parley_backup_interval_seconds + 600 or absent(parley_backup_age_seconds)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A backup has failed, is lost or is overdue, or no server takes backups. Run parleyd status."
      - alert: ParleyBackupLagging
        expr: parley_backup_lag_seconds > 60 or parley_backup_file_lag_seconds > 3600
        for: 4m
        labels: {severity: warning}
        annotations:
          summary: "Continuous backup on {{ $labels.instance }} is behind. Run parleyd status, and check the backup location."
      - alert: ParleyFilesLacking
        expr: parley_files_stalled_seconds > 60
        for: 9m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is missing attachments and cannot fetch them. Run parleyd files."
      - alert: ParleyFilesLost
        expr: max by (job) (parley_files_lost - parley_files_given_up) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} attachments are lost. Run parleyd files, and import them from a backup or mark them as lost with parleyd files lost."
      - alert: ParleyFilesDiskFillsUp
        expr: parley_files_disk_low == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The attachment disk of {{ $labels.instance }} is filling up. Free up disk space."
      - alert: ParleyFilesDiskFails
        expr: parley_files_disk_failing == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The attachment disk of {{ $labels.instance }} is not mounted or not writable. Run parleyd status."
      - alert: ParleyFileQuotaFillsUp
        expr: max by (job) (parley_files_quota_used_ratio) >= 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Attachments use 90% of file-quota-cluster. Raise it, or erase old files."
      - alert: ParleyNoRoomForFiles
        expr: parley_files_no_room == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is rejecting uploads. Free up disk space, or move the attachments to a bucket."
      - alert: ParleyBucketFails
        expr: parley_bucket_failing == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use the attachment bucket. Run parleyd status."
      - alert: ParleyCertificateNotRenewed
        expr: max by (name) (parley_certificate_order_failed) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Certificate orders for {{ $labels.name }} are failing. Run parleyd status."
      - alert: ParleyCertificateEnds
        expr: parley_certificate_expiry_timestamp_seconds - time() < clamp_max(parley_certificate_lifetime_seconds / 4, 14 * 86400)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.name }} on {{ $labels.instance }} expires soon, has expired or is missing. Run parleyd status."
      - alert: ParleyOldNameInUse
        expr: max by (job, name) (parley_certificate_old_name_in_use) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} is still in use, but its certificate is no longer renewed. Run parleyd domain."
      - alert: ParleyPushServiceFails
        expr: max by (job, service) (parley_push_failing_seconds and on (instance) parley_is_leader == 1) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The push service {{ $labels.service }} is rejecting notifications. Run parleyd status."
      - alert: ParleyErasureOverdue
        expr: parley_erasure_waiting_seconds > 600 or parley_erasure_sweeping_seconds > 600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} still holds data that was erased more than ten minutes ago. Run parleyd status."
