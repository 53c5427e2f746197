# Rules for Prometheus. Each alert says what to do. They expect the job name "nactor", as in docs/metrics.md.
groups:
  - name: nactor
    rules:
      - alert: NactorDown
        expr: up{job="nactor"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Start it. The others serve meanwhile. If it is gone for good, replace or remove it.
      - alert: NactorNoLeader
        expr: sum by (job) (nacos_monitor{job="nactor", module="naming", name="leaderStatus"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The cluster takes no persistent changes
          description: A majority of the nodes has to run and to reach each other. Run nactor members.
      - alert: NactorStoreNotWritable
        expr: nactor_store_writable{job="nactor"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no persistent changes"
          description: Its disk is full, its data were deleted, or it has no contact with the raft leader. nactor members has the reason.
      - alert: NactorStoreBehind
        expr: nactor_store_behind_seconds{job="nactor"} > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks persistent changes that other nodes have"
          description: Look at its disk and at the network between the nodes.
      - alert: NactorDatabaseDown
        expr: nactor_database_up{job="nactor"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not reach its database"
          description: Configurations are read, but they cannot be changed until the database is back. logs/nacos.log has the reason.
      - alert: NactorNodesDiffer
        expr: max by (job) (nacos_monitor{job="nactor", module="naming", name="ipCount"}) - min by (job) (nacos_monitor{job="nactor", module="naming", name="ipCount"}) > 0.05 * max by (job) (nacos_monitor{job="nactor", module="naming", name="ipCount"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The nodes list different numbers of instances
          description: The network between some of them may be cut. Run nactor doctor.
      - alert: NactorErrors
        expr: sum by (instance) (rate(http_server_requests_seconds_count{job="nactor", status=~"5.."}[5m])) > 0.01 * sum by (instance) (rate(http_server_requests_seconds_count{job="nactor"}[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers more than 1 % of all requests with an error"
          description: logs/nacos.log has the reason.
      - alert: NactorRegistrationsOnOneNode
        expr: increase(nactor_replication_alone_total{job="nactor"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has answered registrations that no other node had"
          description: They are lost if that node dies before the others have them. Look at the network between the nodes.
      - alert: NactorHeartbeatsDropped
        expr: increase(nactor_beats_dropped_total{job="nactor"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost heartbeats"
          description: It is overloaded, or does not reach another node. Instances may turn unhealthy.
      - alert: NactorRequestsRefused
        expr: increase(nactor_request_memory_refused_total{job="nactor"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has refused large requests for want of memory"
          description: Give it more memory.
      - alert: NactorFilesRunOut
        expr: process_open_fds{job="nactor"} > 0.8 * process_max_fds{job="nactor"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used 80 % of its file descriptors"
          description: Each client takes one. Raise the limit (LimitNOFILE= or ulimit -n).
      - alert: NactorTwoReleases
        expr: count by (job) (count by (job, version, commit) (nactor_info{job="nactor"})) > 1
        for: 1d
        labels: {severity: info}
        annotations:
          summary: The nodes have run different releases for a day
          description: Finish the update.
