groups:
  - name: parley
    rules:
      - alert: ParleyServerDown
        expr: up{job="parley"} == 0 or parley_running == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not serve. Its log says why."
      - alert: ParleyNoLeader
        expr: parley_has_leader == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader. Run parleyd status, and start the servers that are down."
      - alert: ParleyDiskFillsUp
        expr: parley_disk_short == 1 or parley_disk_free_bytes < 2^30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has less than 1 GiB free. Make room."
      - alert: ParleyDataDamaged
        expr: parley_damaged == 1 or parley_diverged == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged or different data. Run parleyd status, and look at that disk."
      - alert: ParleyBackupMissing
        expr: parley_backup_failed == 1 or parley_backup_age_seconds > 2 * parley_backup_interval_seconds + 600 or absent(parley_backup_age_seconds)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A backup has failed, is lost or is overdue, or no server makes backups. Run parleyd status."
      - alert: ParleyFilesLacking
        expr: parley_files_stalled_seconds > 60
        for: 9m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks files, and gets none of them. Run parleyd files."
      - alert: ParleyFilesLost
        expr: max by (job) (parley_files_lost - parley_files_given_up) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} files are lost. Run parleyd files. Import them from a backup, or give them up with parleyd files lost."
      - alert: ParleyFilesDiskFillsUp
        expr: parley_files_disk_low == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk for files of {{ $labels.instance }} is filling up. Make room."
      - alert: ParleyFilesDiskFails
        expr: parley_files_disk_failing == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The disk for files of {{ $labels.instance }} is not mounted, or refuses writes. Run parleyd status."
      - alert: ParleyFileQuotaFillsUp
        expr: max by (job) (parley_files_quota_used_ratio) >= 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The files take nine tenths of file-quota-cluster. Raise it, or erase old files."
      - alert: ParleyNoRoomForFiles
        expr: parley_files_no_room == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} takes no more files. Make room, or move the files to a bucket."
      - alert: ParleyBucketFails
        expr: parley_bucket_failing == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use the bucket for files. Run parleyd status."
      - alert: ParleyCertificateNotRenewed
        expr: max by (name) (parley_certificate_order_failed) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The orders for the certificate of {{ $labels.name }} fail. Run parleyd status."
      - alert: ParleyCertificateEnds
        expr: parley_certificate_expiry_timestamp_seconds - time() < clamp_max(parley_certificate_lifetime_seconds / 4, 14 * 86400)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.name }} on {{ $labels.instance }} ends soon, has ended, or is missing. Run parleyd status."
      - alert: ParleyOldNameInUse
        expr: max by (job, name) (parley_certificate_old_name_in_use) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} is still used, and its certificate is not renewed. Run parleyd domain."
      - alert: ParleyPushServiceFails
        expr: max by (job, service) (parley_push_failing_seconds and on (instance) parley_is_leader == 1) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The push service {{ $labels.service }} takes no notifications. Run parleyd status."
      - alert: ParleyErasureOverdue
        expr: parley_erasure_waiting_seconds > 600 or parley_erasure_sweeping_seconds > 600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} still holds data that was erased more than ten minutes ago. Run parleyd status."
