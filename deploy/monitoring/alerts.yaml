# Prometheus alerting rules. Each description says what to do. The rules expect the job name "nactor", as in docs/monitoring.md.
groups:
  - name: nactor
    rules:
      - alert: NactorDown
        expr: up{job="nactor"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: Restart it; the other nodes keep serving meanwhile. If it is permanently lost, replace or remove it.
      - alert: NactorServiceOutage
        expr: max by (job) (nactor_service_outages{job="nactor"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Services that clients ask for have no available instance: {{ $value }}"
          description: The console's overview names them, with the cause, their consumers and the configs that changed just before. Or run nactor service list.
      - alert: NactorNoLeader
        expr: sum by (job) (nacos_monitor{job="nactor", module="naming", name="leaderStatus"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The cluster has no raft leader and rejects persistent writes
          description: A quorum of nodes must be up and able to reach each other. Run nactor members.
      - alert: NactorStoreNotWritable
        expr: nactor_store_writable{job="nactor"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects persistent writes"
          description: Its disk is full or has stalled, its data was deleted, or it has no contact with the raft leader. Run nactor members for the reason.
      - alert: NactorStoreBehind
        expr: nactor_store_behind_seconds{job="nactor"} > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lags behind the other nodes in persistent data"
          description: Check its disk and the network between the nodes.
      - alert: NactorDatabaseDown
        expr: nactor_database_up{job="nactor"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach its database"
          description: Configs can be read, but not changed, until the database is back. See logs/nacos.log for the reason.
      - alert: NactorDatabaseRestoring
        expr: nactor_database_restoring{job="nactor"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The database of {{ $labels.instance }} is incomplete or being restored"
          description: The node serves its local copy. Let the restore finish, or repeat it. See logs/nacos.log for what is missing.
      - alert: NactorConfigsVanished
        expr: nactor_database_vanished_rows{job="nactor"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} configs or users have vanished from the database of {{ $labels.instance }}"
          description: They are served for ten minutes, or without a limit if the database has lost all configs. Restore them, or accept the loss with POST /nacos/v1/cs/ops/localCache.
      - alert: NactorNodesDiffer
        expr: max by (job) (nacos_monitor{job="nactor", module="naming", name="ipCount"}) - min by (job) (nacos_monitor{job="nactor", module="naming", name="ipCount"}) > 0.05 * max by (job) (nacos_monitor{job="nactor", module="naming", name="ipCount"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The nodes report different instance counts
          description: There may be a network partition. Run nactor doctor.
      - alert: NactorErrors
        expr: sum by (instance) (rate(http_server_requests_seconds_count{job="nactor", status=~"5..", uri!~".*/health/readiness"}[5m])) > 0.01 * sum by (instance) (rate(http_server_requests_seconds_count{job="nactor"}[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has an HTTP 5xx error rate above 1%"
          description: See logs/nacos.log for the reason.
      - alert: NactorRegistrationsOnOneNode
        expr: increase(nactor_replication_alone_total{job="nactor"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} acknowledged registrations that were not replicated"
          description: They are lost if that node dies before replicating them. Check the network between the nodes.
      - alert: NactorHeartbeatsDropped
        expr: increase(nactor_beats_dropped_total{job="nactor"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} dropped heartbeats"
          description: It is overloaded, or cannot reach another node. Instances may become unhealthy.
      - alert: NactorRequestsRefused
        expr: increase(nactor_request_memory_refused_total{job="nactor"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejected large requests for lack of memory"
          description: Give it more memory.
      - alert: NactorMemoryRunsOut
        expr: nactor_memory_held_bytes{job="nactor"} > 0.8 * (nactor_memory_admission_limit_bytes{job="nactor"} > 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds over 80% of the memory from which it rejects new clients"
          description: Give it more memory, or add nodes. Run nactor doctor to see how many more clients fit.
      - alert: NactorRequestsWait
        expr: rate(nactor_overload_wait_seconds_total{job="nactor"}[2m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is overloaded, and requests keep waiting for their turn"
          description: Run nactor doctor to see the heaviest clients. Fix them, or give the node more CPU or a faster disk.
      - alert: NactorOverloadRejections
        expr: rate(nactor_overload_rejected_total{job="nactor"}[2m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting clients for lack of {{ $labels.resource }}"
          description: Run nactor doctor to see the heaviest clients. Fix them, or give the nodes more of that resource.
      - alert: NactorFilesRunOut
        expr: process_open_fds{job="nactor"} > 0.8 * process_max_fds{job="nactor"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is using over 80% of its file descriptors"
          description: Each client connection uses one. Raise the limit (LimitNOFILE= or ulimit -n).
      - alert: NactorCertificateExpires
        expr: nactor_certificate_expiry_timestamp_seconds{job="nactor"} - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} has less than 14 days left"
          description: Replace its files. The node reloads them without a restart.
      - alert: NactorUpgradeBlocked
        expr: max by (job, cause) (nactor_upgrade_waiting{job="nactor"}) == 1 and on (job) nactor_upgrade_blocked{job="nactor"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The switch to 2.0 is blocked: {{ $labels.cause }}"
          description: The cluster stays in 1.x mode, without service discovery for 2.x clients. Run nactor upgrade status for the remedy.
      - alert: NactorUpgradeRejectsClients
        expr: max by (job, cause) (nactor_upgrade_waiting{job="nactor"}) == 1 and on (job) max_over_time(nactor_upgrade_rejected_clients{job="nactor"}[5m]) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "2.x clients are rejected, because the cluster is in 1.x mode: {{ $labels.cause }}"
          description: Finish the upgrade to 2.0. Run nactor upgrade status to see what is left.
      - alert: NactorTwoReleases
        expr: count by (job) (count by (job, version, commit) (nactor_info{job="nactor"})) > 1
        for: 1d
        labels: {severity: info}
        annotations:
          summary: The nodes have run different releases for a day
          description: Finish the rolling upgrade.
