# Alerts for a cluster scraped as job "quorate". Each says what to do; docs/metrics.md says what the
# metrics mean. "critical" wants a person now, "warning" within the day.
groups:
  - name: quorate-availability
    rules:
      - alert: QuorateNodeDown
        expr: up{job="quorate"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer on its HTTP port"
          action: "See whether kvd runs and what its log's last lines say; start it again. Its data is safe in its folder, and partitions go on while a majority of their replicas is up."
      - alert: QuorateNodeNotReady
        expr: quorate_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs but is not ready"
          action: "Ask its /readyz page: it names each cause and its mend."
      - alert: QuorateStorePoisoned
        expr: quorate_store_poisoned == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} could not write to its disk and serves no writes any more"
          action: "Look for msg=node/store_failed in its log. Mend the disk (room, errors in dmesg), then restart kvd: a failed write is never repeated within one life of the process."
      - alert: QuorateGroupsWithoutLeader
        expr: quorate_groups_without_leader > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} know no leader"
          action: "Bring the nodes that are down back (kvctl status names them): a partition needs a majority of its replicas. quorate_raft_group_trouble names some of the partitions."
      - alert: QuoratePartitionsLost
        expr: min by (job) (quorate_partitions{replicas="none"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no replica on any live node"
          action: "Bring the nodes that are down back: nobody else has this data. kvctl status names some of the partitions. Remove no node (kvctl node remove) before that is settled."
      - alert: QuoratePartitionsShort
        expr: min by (job) (quorate_partitions{replicas="some"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have fewer replicas on live nodes than they should"
          action: "Bring the nodes that are down back, or drain them (kvctl node drain): then their replicas are made anew elsewhere."
      - alert: QuorateRepairHeldUp
        expr: max by (job) (quorate_partitions_held_up) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have replicas that should move or be made anew, and cannot"
          action: "kvctl tasks says what each waits for and what helps."
      - alert: QuorateTaskStuck
        expr: max by (job, kind) (quorate_tasks_stuck{kind!="held-up"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} long changes of the cluster ({{ $labels.kind }}) do not get further"
          action: "kvctl tasks says what each waits for and what helps: mostly a node that is to be brought back, drained or removed."
      - alert: QuorateReplicasQuarantined
        expr: quorate_quarantined_replicas > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} are damaged and serve nothing"
          action: "Look for msg=replica/quarantined and msg=replica/not_started in its log. The other replicas go on, and a damaged one is built anew while most of them are sound; check the disk, and keep the folder."
      - alert: QuorateReplicasDiffer
        expr: quorate_differing_replicas > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas of partitions led by {{ $labels.instance }} do not hold what the others hold"
          action: "kvctl status names them. Their disks are not damaged: a processor, memory or a fault of the program made them differ. Move them off and drain their node: see docs/operations.md."
      - alert: QuorateHintsKept
        expr: quorate_hints > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has kept {{ $value }} writes for owners out of reach for an hour"
          action: "Reads of sloppy keyspaces may miss them until then. Bring the nodes that are down back (kvctl status names them), or give them up with kvctl node remove."
      - alert: QuorateReplicasReturning
        expr: quorate_returning_replicas > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} may lack writes and wait to be cured"
          action: "A leader cures them in a moment where a majority of the others is whole: bring the nodes that are down back. Where a majority of a partition lost power at once it stays down: see docs/operations.md, a machine that lost power under a buffered keyspace."
      - alert: QuoratePowerLost
        expr: increase(quorate_power_losses_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "the machine of {{ $labels.instance }} stopped under kvd, or its disk failed an fsync"
          action: "Partitions of buffered keyspaces survive that on a minority of their replicas at a time only. Look why it stopped (msg=node/power_lost), or at the disk (msg=node/log_writes_lost, dmesg); before switching a machine off stop kvd with SIGTERM."
      - alert: QuoratePeersMissing
        expr: quorate_peers_alive < quorate_peers
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not hear from all other nodes"
          action: "kvctl status shows which. If that node runs, look at the network between the peer ports (7402)."
      - alert: QuorateClockOff
        expr: abs(quorate_clock_offset_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off the others'"
          action: "Mend its time service (chronyc tracking, timedatectl). In quorum keyspaces the wrong write may win, and keys expire early or late."
      - alert: QuorateClusterStateStale
        expr: max by (job) (quorate_cluster_epoch) - on (job) group_right quorate_cluster_epoch > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has an old cluster state"
          action: "It pulls the state from any node it reaches: look at the network between the peer ports, then at its log."
      - alert: QuorateRestarting
        expr: changes(process_start_time_seconds{job="quorate"}[30m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} started {{ $value }} times within half an hour"
          action: "The last lines of its log before each start say why it ended; also look for the kernel's out-of-memory killer in dmesg."

  - name: quorate-requests
    rules:
      - alert: QuorateErrors
        expr: >-
          sum by (instance) (rate(quorate_request_errors_total{reason!~"KEY_NOT_FOUND|CONDITION_FALSE|NOT_LEADER|WRONG_NODE|STALE_EPOCH|KEYSPACE_NOT_FOUND|KEYSPACE_EXISTS|INVALID_FIELD"}[5m]))
          / sum by (instance) (rate(quorate_requests_total[5m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} fail"
          action: "quorate_request_errors_total tells the reasons; lines msg=request/refused in its log tell single requests."
      - alert: QuorateShedding
        expr: sum by (instance) (rate(quorate_request_errors_total{reason=~"QUEUE_FULL|MEMORY_PRESSURE"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $value | humanize }} requests a second since it is full"
          action: "Clients send more than it can serve: see which loop is busy (quorate_thread_cpu_seconds_total) and whether the disk is slow; add nodes, or slow the clients down."
      - alert: QuorateWritesSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quorate_request_duration_seconds_bucket{method="Put"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the writes to {{ $labels.instance }} take more than {{ $value | humanizeDuration }}"
          action: "quorate_write_stage_duration_seconds says where: queue (the node is busy), log (its disk), replicate (other nodes or the network), apply (the data store)."
      - alert: QuorateReadsSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quorate_request_duration_seconds_bucket{method="Get"}[5m]))) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the reads at {{ $labels.instance }} take more than {{ $value | humanizeDuration }}"
          action: "If quorate_reads_total grows under read_index, leaders have no lease: look at the clocks and at heartbeats between nodes. Else the disk or the processor is busy."

  - name: quorate-replication
    rules:
      - alert: QuorateLogSyncSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quorate_log_writer_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the writes to the log of {{ $labels.instance }} take more than {{ $value | humanizeDuration }}"
          action: "The disk under the data folder is slow to sync: look for other users of it, or give the log a faster one."
      - alert: QuorateLogWriterStuck
        expr: quorate_log_writer_oldest_pending_seconds > 5
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "A write to the log of {{ $labels.instance }} hangs since {{ $value | humanizeDuration }}"
          action: "The disk does not answer (dmesg). Its leaders have stepped down by themselves; stop the node if the disk does not come back."
      - alert: QuorateLeadersUnsteady
        expr: rate(quorate_raft_leader_changes_total[10m]) / (quorate_replicas > 0) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Leaders change all the time as seen by {{ $labels.instance }}"
          action: "Heartbeats come too late: a node without processor time, a lossy network between peer ports, or disks that hang; the log lines replica/steps_down say which (quorate_raft_step_downs_total counts them)."
      - alert: QuorateApplyLagging
        expr: quorate_raft_apply_lag_entries_max > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} applies entries {{ $value }} behind what is committed"
          action: "See quorate_apply_duration_seconds and the RocksDB panels (write_stopped, level 0); quorate_raft_group_apply_lag_entries names the partitions."
      - alert: QuorateFollowerLagging
        expr: quorate_raft_follower_lag_entries_max > 50000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A follower of a group led by {{ $labels.instance }} lacks {{ $value }} entries"
          action: "A node is down or slow; quorate_raft_group_follower_lag_entries names the partitions, kvctl status the node."
      - alert: QuorateExpiryLagging
        expr: quorate_expiry_lag_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Records led by {{ $labels.instance }} outlive their ttl by {{ $value | humanizeDuration }}"
          action: "They fall due faster than they are removed: compare the rate of quorate_expired_records_total with that of writes, and see quorate_apply_duration_seconds."
      - alert: QuorateWatchesAreReset
        expr: rate(quorate_watch_resets_total[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Watches on {{ $labels.instance }} keep missing changes"
          action: "A watcher reads more slowly than its keys are written (quorate_watches_lagging). Let it watch fewer keys; for bursts, keep changes: kvctl keyspace alter --changes."
      - alert: QuorateRaftLogNearlyFull
        expr: quorate_raft_log_bytes_max > 0.8 * quorate_raft_log_limit_bytes
        labels: {severity: critical}
        annotations:
          summary: "A partition's log on {{ $labels.instance }} has {{ $value | humanize1024 }}B; at --log-bytes-max it refuses writes"
          action: "A log is cut behind what is applied and flushed, which stands still here: quorate_raft_group_apply_lag_entries names partitions that apply too slowly; else see the RocksDB panels of the data store (write_stopped, immutable memtables, background errors) and the disk."
      - alert: QuoratePeerMessagesDropped
        expr: rate(quorate_peer_envelopes_dropped_total[5m]) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops {{ $value | humanize }} messages to other nodes a second"
          action: "A peer cannot be reached or takes too slowly (quorate_peer_queue_bytes names it)."
      - alert: QuoratePeerMessagesDamaged
        expr: increase(quorate_peer_envelopes_damaged_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} got {{ $value | humanize }} damaged messages from other nodes in ten minutes"
          action: "They were dropped and are sent again, but a network card, a switch or memory flips bits (the log lines peer_messenger/damaged name the senders). Clients' requests pass the same hardware without such a checksum: replace it."

  - name: quorate-resources
    rules:
      - alert: QuorateDiskNearlyFull
        expr: quorate_disk_free_bytes < 0.1 * quorate_disk_total_bytes or predict_linear(quorate_disk_free_bytes[2h], 12 * 3600) < 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left for its data, or runs full within 12 hours"
          action: "Make room before it is full: a node whose disk is full stops taking writes until it is restarted with room."
      - alert: QuorateStoreWritesStopped
        expr: quorate_rocksdb_write_stopped == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.store }} store of {{ $labels.instance }} holds writes back"
          action: "Flushes and compactions do not keep up: the disk is too slow for what is written. Slow the clients down, or give it a faster disk."
      - alert: QuorateStoreBackgroundErrors
        expr: quorate_rocksdb_background_errors > 0
        labels: {severity: critical}
        annotations:
          summary: "A flush or compaction of the {{ $labels.store }} store of {{ $labels.instance }} failed"
          action: "Check the disk (room, dmesg); then restart kvd."
      - alert: QuorateFilesNearlyExhausted
        expr: process_open_fds{job="quorate"} / process_max_fds{job="quorate"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the files it may open"
          action: "Raise LimitNOFILE (or ulimit -n) of the service; each connection and each RocksDB file takes one."
      - alert: QuorateCertificateExpires
        expr: quorate_tls_valid_seconds < 21 * 24 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }}, or its authority, has {{ $value | humanizeDuration }} left"
          action: "Renew it (kvctl cert node --replace); the node takes the files up by itself. After the end nobody can connect to it."
      - alert: QuorateTlsFilesRefused
        expr: quorate_tls_files_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its files for TLS, and would not start again"
          action: "Its log says which file and why, at tls/files_refused. It goes on with the earlier ones meanwhile."
      - alert: QuorateAuditLinesLost
        expr: increase(quorate_audit_lines_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} loses lines of its audit log"
          action: "Its log says why at audit/not_written; without such a line the disk of --audit-dir is too slow for what is audited."
