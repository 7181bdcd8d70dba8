# Alerts for a cluster scraped as job "quorate". Each says what to do; docs/operating/metrics.md says what the
# metrics mean. "critical" needs a person now, "warning" within the day.
groups:
  - name: quorate-availability
    rules:
      - alert: QuorateNodeDown
        expr: up{job="quorate"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer on its HTTP port"
          action: >-
            Check that kvd runs, read the end of its log, and start it again. Its data is safe in
            its directory. Partitions serve while a majority of their replicas is up.
      - alert: QuorateNodeNotReady
        expr: quorate_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs but is not ready"
          action: "Read its /readyz page, which lists each cause and its fix."
      - alert: QuorateStorePoisoned
        expr: quorate_store_poisoned == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} could not write to its disk and no longer serves writes"
          action: >-
            Look for msg=node/store_failed in its log. Fix the disk (free space, errors in dmesg),
            then restart kvd. It never retries a failed write without a restart.
      - alert: QuorateGroupsWithoutLeader
        expr: quorate_groups_without_leader > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} have no leader"
          action: >-
            Start the nodes that are down (kvctl status lists them). A partition needs a majority of
            its replicas. quorate_raft_group_trouble lists some of the partitions.
      - alert: QuoratePartitionsLost
        expr: min by (job) (quorate_partitions{replicas="none"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no replica on any live node"
          action: >-
            Start the nodes that are down: no other node has this data. kvctl status lists some of
            the partitions. Do not run kvctl node remove before this is settled.
      - alert: QuoratePartitionsShort
        expr: min by (job) (quorate_partitions{replicas="some"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have fewer replicas on live nodes than they should"
          action: >-
            Start the nodes that are down, or drain them (kvctl node drain) to rebuild their
            replicas elsewhere.
      - alert: QuorateRepairHeldUp
        expr: max by (job) (quorate_partitions_held_up) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have replicas that cannot be moved or rebuilt"
          action: "kvctl tasks says what each waits for and what helps."
      - alert: QuorateTaskStuck
        expr: max by (job, kind) (quorate_tasks_stuck{kind!="held-up"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} cluster tasks ({{ $labels.kind }}) make no progress"
          action: >-
            kvctl tasks says what each waits for. Usually you must start, drain or remove a node.
      - alert: QuorateReplicasQuarantined
        expr: quorate_quarantined_replicas > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} are damaged and serve nothing"
          action: >-
            Look for msg=replica/quarantined and msg=replica/not_started in its log. The other
            replicas keep serving, and a damaged one is rebuilt if most of them are sound. Check the
            disk, and keep the data directory.
      - alert: QuorateReplicasDiffer
        expr: quorate_differing_replicas > 0
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $value }} replicas of partitions led by {{ $labels.instance }} hold different data
            than the others
          action: >-
            kvctl status lists them. The cause is a processor, memory or a bug, not the disk. Move
            them away and drain their node: see docs/operating/troubleshooting.md, DATA DIFFERS.
      - alert: QuorateHintsKept
        expr: quorate_hints > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} has kept {{ $value }} hints for unreachable owners for an hour
          action: >-
            Reads of sloppy keyspaces may miss these writes. Start the nodes that are down (kvctl
            status lists them), or give them up with kvctl node remove.
      - alert: QuorateRegionBehind
        expr: max by (job, keyspace, region) (quorate_region_behind_seconds) > 120
        labels: {severity: warning}
        annotations:
          summary: >-
            Region {{ $labels.region }} may have lacked writes to {{ $labels.keyspace }} for
            {{ $value | humanizeDuration }}
          action: >-
            Its reads miss them, and they are lost if the region that took them is. kvctl health
            says whether it is cut off. Once it is back, kvctl repair run speeds up catching up.
      - alert: QuorateReplicasReturning
        expr: quorate_returning_replicas > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value }} replicas on {{ $labels.instance }} may lack writes and wait to be cured
          action: >-
            Start the nodes that are down. A leader cures these replicas in a moment if a majority
            is intact. If a majority lost power at once, the partition stays down: see
            docs/operating/troubleshooting.md, a machine lost power under a buffered keyspace.
      - alert: QuoratePowerLost
        expr: increase(quorate_power_losses_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            The machine of {{ $labels.instance }} stopped while kvd ran, or its disk failed an fsync
          action: >-
            Find out why it stopped (msg=node/power_lost), or check the disk
            (msg=node/log_writes_lost, dmesg). Buffered keyspaces survive this only on a minority of
            replicas at a time. Stop kvd with SIGTERM before you switch a machine off.
      - alert: QuoratePeersMissing
        expr: quorate_peers_alive < quorate_peers
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not hear from all other nodes"
          action: >-
            kvctl status shows which. If that node runs, check the network between the peer ports
            (7402).
      - alert: QuorateClockOff
        expr: abs(quorate_clock_offset_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off the others'
          action: >-
            Fix its time service (chronyc tracking, timedatectl). In quorum keyspaces the wrong
            write may win, and keys expire early or late.
      - alert: QuorateClusterStateStale
        expr: max by (job) (quorate_cluster_epoch) - on (job) group_right quorate_cluster_epoch > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has an old cluster state"
          action: >-
            It pulls the state from any node that it reaches. Check the network between the peer
            ports, then its log.
      - alert: QuorateRestarting
        expr: changes(process_start_time_seconds{job="quorate"}[30m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} started {{ $value }} times within half an hour"
          action: >-
            Read its log just before each start. Also look for the kernel's out-of-memory killer in
            dmesg.

  - name: quorate-requests
    rules:
      - alert: QuorateErrors
        expr: >-
          sum by (instance) (rate(quorate_request_errors_total{reason!~"KEY_NOT_FOUND|CONDITION_FALSE|NOT_LEADER|WRONG_NODE|STALE_EPOCH|KEYSPACE_NOT_FOUND|KEYSPACE_EXISTS|INVALID_FIELD"}[5m]))
          / sum by (instance) (rate(quorate_requests_total[5m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} fail
          action: >-
            quorate_request_errors_total has the reasons. Its log shows single requests as
            msg=request/refused.
      - alert: QuorateShedding
        expr: sum by (instance) (rate(quorate_request_errors_total{reason=~"QUEUE_FULL|MEMORY_PRESSURE"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} is overloaded and refuses {{ $value | humanize }} requests a
            second
          action: >-
            See which loop is busy (quorate_thread_cpu_seconds_total) and whether the disk is slow.
            Add nodes and move replicas to them, or slow the clients down.
      - alert: QuorateWritesSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quorate_request_duration_seconds_bucket{method="Put"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            1 % of the writes to {{ $labels.instance }} take more than
            {{ $value | humanizeDuration }}
          action: >-
            quorate_write_stage_duration_seconds says where: queue (the node is busy), log (its
            disk), replicate (other nodes or the network), apply (the data store).
      - alert: QuorateReadsSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quorate_request_duration_seconds_bucket{method="Get"}[5m]))) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            1 % of the reads at {{ $labels.instance }} take more than
            {{ $value | humanizeDuration }}
          action: >-
            A linearizable read waits for a majority: check the network between the nodes.
            Otherwise the disk or the processor is busy.

  - name: quorate-replication
    rules:
      - alert: QuorateLogSyncSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quorate_log_writer_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            1 % of the writes to the log of {{ $labels.instance }} take more than
            {{ $value | humanizeDuration }}
          action: >-
            The disk under the data directory syncs slowly. Look for other users of it, or give the
            log a faster disk.
      - alert: QuorateLogWriterStuck
        expr: quorate_log_writer_oldest_pending_seconds > 5
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            A write to the log of {{ $labels.instance }} has hung for
            {{ $value | humanizeDuration }}
          action: >-
            The disk does not answer (dmesg). The node's leaders have stepped down. Stop the node if
            the disk does not come back.
      - alert: QuorateLeadersUnsteady
        expr: rate(quorate_raft_leader_changes_total[10m]) / (quorate_replicas > 0) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees leaders change constantly"
          action: >-
            Heartbeats arrive late: a node lacks processor time, the peer network loses packets, or
            disks hang. The log lines replica/steps_down say which, and
            quorate_raft_step_downs_total counts them.
      - alert: QuorateApplyLagging
        expr: quorate_raft_apply_lag_entries_max > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} has {{ $value }} committed entries that it has not applied
          action: >-
            See quorate_apply_duration_seconds and the RocksDB panels (write_stopped, level 0);
            quorate_raft_group_apply_lag_entries names the partitions.
      - alert: QuorateFollowerLagging
        expr: quorate_raft_follower_lag_entries_max > 50000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A follower of a group led by {{ $labels.instance }} lacks {{ $value }} entries"
          action: >-
            A node is down or slow; quorate_raft_group_follower_lag_entries names the partitions,
            kvctl status the node.
      - alert: QuorateTransactionStuck
        expr: quorate_transaction_lock_age_seconds > 30
        labels: {severity: warning}
        annotations:
          summary: >-
            A transaction has locked keys on {{ $labels.instance }} for
            {{ $value | humanizeDuration }}
          action: >-
            kvctl tasks names the partition that it waits for. Bring that one back.
      - alert: QuorateExpiryLagging
        expr: quorate_expiry_lag_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            Records led by {{ $labels.instance }} outlive their ttl by
            {{ $value | humanizeDuration }}
          action: >-
            Records expire faster than they are removed. Compare the rate of
            quorate_expired_records_total with the write rate, and see
            quorate_apply_duration_seconds.
      - alert: QuorateWatchesAreReset
        expr: rate(quorate_watch_resets_total[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Watches on {{ $labels.instance }} keep missing changes"
          action: >-
            A watcher reads more slowly than its keys are written (quorate_watches_lagging). Watch
            fewer keys. For bursts, keep changes on disk: kvctl keyspace alter --changes.
      - alert: QuorateRaftLogNearlyFull
        expr: quorate_raft_log_bytes_max > 0.8 * quorate_raft_log_limit_bytes
        labels: {severity: critical}
        annotations:
          summary: >-
            A partition's log on {{ $labels.instance }} has {{ $value | humanize1024 }}B; at
            --log-bytes-max it refuses writes
          action: >-
            A log is truncated only up to what is applied and flushed, and that has stalled.
            quorate_raft_group_apply_lag_entries lists partitions that apply too slowly. Otherwise
            check the disk and the data store's RocksDB panels (write_stopped, immutable memtables,
            background errors).
      - alert: QuoratePeerMessagesDropped
        expr: rate(quorate_peer_envelopes_dropped_total[5m]) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} drops {{ $value | humanize }} messages to other nodes a second
          action: "A peer is unreachable or reads too slowly. quorate_peer_queue_bytes shows which."
      - alert: QuoratePeerMessagesDamaged
        expr: increase(quorate_peer_envelopes_damaged_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} got {{ $value | humanize }} damaged messages from other nodes in
            ten minutes
          action: >-
            A network card, a switch or memory flips bits; the log lines peer_messenger/damaged name
            the senders. Replace that hardware. These messages are dropped and resent, but client
            requests have no such checksum.

  - name: quorate-resources
    rules:
      - alert: QuorateDiskNearlyFull
        expr: quorate_disk_free_bytes < 0.1 * quorate_disk_total_bytes or predict_linear(quorate_disk_free_bytes[2h], 12 * 3600) < 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} has {{ $value | humanize1024 }}B left for its data, or fills up
            within 12 hours
          action: >-
            Free some space now. A node with a full disk takes no new values.
      - alert: QuorateDiskFull
        expr: quorate_disk_level >= 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses new values for lack of disk space"
          action: Delete keys, drop and purge a keyspace, or add nodes or disk space.
      - alert: QuorateErasureWaits
        expr: quorate_erasure_owed_seconds > 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The files of {{ $labels.instance }} have held purged data for over six hours"
          action: >-
            Its log lines file_eraser/waits say why. End a backup or scan that began before the
            purge, free disk space, or give each partition a leader.
      - alert: QuorateNodeSlow
        expr: quorate_node_slow == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is much slower than the others, and has given up its leaders"
          action: Run kvctl health, which names the cause. Check the machine's disk and its other programs.
      - alert: QuorateKeyspaceHeldBack
        expr: sum by (keyspace) (rate(quorate_admission_refused_total{work="small"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Keyspace {{ $labels.keyspace }} sends more than the nodes can serve"
          action: Send less or add nodes. The metric quorate_overloaded names the queue that is behind.
      - alert: QuorateStoreWritesStopped
        expr: quorate_rocksdb_write_stopped == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.store }} store of {{ $labels.instance }} holds writes back"
          action: >-
            Flushes and compactions do not keep up: the disk is too slow for what is written. Slow
            the clients down, or give it a faster disk.
      - alert: QuorateStoreBackgroundErrors
        expr: quorate_rocksdb_background_errors > 0
        labels: {severity: critical}
        annotations:
          summary: >-
            A flush or compaction of the {{ $labels.store }} store of {{ $labels.instance }} failed
          action: "Check the disk (free space, dmesg), then restart kvd."
      - alert: QuorateFilesNearlyExhausted
        expr: process_open_fds{job="quorate"} / process_max_fds{job="quorate"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} uses {{ $value | humanizePercentage }} of the files it may open
          action: >-
            Raise LimitNOFILE (or ulimit -n) of the service; each connection and each RocksDB file
            takes one.
      - alert: QuorateBackupOld
        # min: a node that is cut off has not heard of the last backup.
        expr: min by (job, keyspace) (quorate_backup_age_seconds) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: >-
            The last backup of {{ $labels.keyspace }} is {{ $value | humanizeDuration }} old
          action: >-
            Read why the backup failed (journalctl -u quorate-backup, or the log of the CronJob's
            pod), and run it again: see docs/operating/backup.md, Schedule backups.
      - alert: QuorateBackupMissing
        # A keyspace without a backup has no age, so they are counted. Each node compares its own
        # numbers; min: one that is cut off has not heard of the first backup.
        expr: >-
          min by (job) (quorate_keyspaces - on (job, instance) (
            count by (job, instance) (quorate_backup_age_seconds)
            or on (job, instance) 0 * quorate_keyspaces)) > 0
        for: 26h
        labels: {severity: warning}
        annotations:
          summary: "Keyspaces that have never been backed up: {{ $value }}"
          action: >-
            They are those of `kvctl keyspace list` that have no quorate_backup_age_seconds. Back up
            all keyspaces: see docs/operating/backup.md, Schedule backups.
      - alert: QuorateCertificateExpires
        expr: quorate_tls_valid_seconds < 21 * 24 * 3600
        labels: {severity: warning}
        annotations:
          summary: >-
            The certificate of {{ $labels.instance }}, or its CA, has
            {{ $value | humanizeDuration }} left
          action: >-
            Renew it (kvctl cert node --replace). The node reloads the files by itself. Once it
            expires, nobody can connect.
      - alert: QuorateTlsFilesRefused
        expr: quorate_tls_files_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its TLS files, and would not start again"
          action: >-
            Its log says which file and why (tls/files_refused). Meanwhile it keeps using the
            earlier files.
      - alert: QuorateAuditLinesLost
        expr: increase(quorate_audit_lines_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} loses lines of its audit log"
          action: >-
            Its log says why (audit/not_written). If there is no such line, the disk of --audit-dir
            is too slow for what is audited.
