# Input of promtool test rules: one node is healthy but polled while unready, the other has every problem.
rule_files: [../../deploy/monitoring/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="nactor", instance="a"}', values: 1x120}
      - {series: 'http_server_requests_seconds_count{job="nactor", instance="a", status="503", uri="/v1/console/health/readiness"}', values: 0+600x120}
      - {series: 'nacos_monitor{job="nactor", instance="a", module="naming", name="ipCount"}', values: 100x120}
      - {series: 'nactor_info{job="nactor", instance="a", version="1", commit="1"}', values: 1x120}
      - {series: 'nactor_memory_held_bytes{job="nactor", instance="a"}', values: 90x120}
      - {series: 'nactor_memory_admission_limit_bytes{job="nactor", instance="a"}', values: 0x120}
      - {series: 'nactor_overload_wait_seconds_total{job="nactor", instance="a"}', values: 0x50 9000x69}
      - {series: 'nactor_overload_rejected_total{job="nactor", instance="a", resource="cpu"}', values: 0x50 9000x69}
      - {series: 'nactor_certificate_expiry_timestamp_seconds{job="nactor", instance="a"}', values: 1296000x120} # 15 days
      - {series: 'nactor_certificate_expiry_timestamp_seconds{job="nactor", instance="b"}', values: 1123200x120}
      - {series: 'up{job="nactor", instance="b"}', values: 0x120}
      - {series: 'http_server_requests_seconds_count{job="nactor", instance="b", status="503", uri="/v1/cs/configs"}', values: 0+600x120}
      - {series: 'nacos_monitor{job="nactor", instance="b", module="naming", name="ipCount"}', values: 50x120}
      - {series: 'nacos_monitor{job="nactor", instance="b", module="naming", name="leaderStatus"}', values: 0x120}
      - {series: 'nactor_info{job="nactor", instance="b", version="2", commit="2"}', values: 1x120}
      - {series: 'nactor_store_writable{job="nactor", instance="b"}', values: 0x120}
      - {series: 'nactor_store_behind_seconds{job="nactor", instance="b"}', values: 60x120}
      - {series: 'nactor_database_up{job="nactor", instance="b"}', values: 0x120}
      - {series: 'nactor_replication_alone_total{job="nactor", instance="b"}', values: 0+1x120}
      - {series: 'nactor_beats_dropped_total{job="nactor", instance="b"}', values: 0+1x120}
      - {series: 'nactor_request_memory_refused_total{job="nactor", instance="b"}', values: 0+1x120}
      - {series: 'nactor_memory_held_bytes{job="nactor", instance="b"}', values: 90x120}
      - {series: 'nactor_memory_admission_limit_bytes{job="nactor", instance="b"}', values: 100x120}
      - {series: 'nactor_overload_wait_seconds_total{job="nactor", instance="b"}', values: 0+600x120}
      - {series: 'nactor_overload_rejected_total{job="nactor", instance="b", resource="cpu"}', values: 0+1x120}
      - {series: 'process_open_fds{job="nactor", instance="b"}', values: 900x120}
      - {series: 'process_max_fds{job="nactor", instance="b"}', values: 1000x120}
    promql_expr_test:
      - expr: count(ALERTS{instance!="a"})
        eval_time: 1h
        exp_samples: [{value: 16}]
      - expr: ALERTS{instance="a"}
        eval_time: 1h
        exp_samples: []
      - expr: ALERTS{instance="a", alertstate="firing"} # just after its burst of overload
        eval_time: 52m
        exp_samples: []
  # An upgrade is under way for 20 minutes and blocked for 20, rejects clients in the last 10, and switches.
  - interval: 1m
    input_series:
      - {series: 'nactor_upgrade_waiting{job="nactor", instance="a", cause="old-nodes"}', values: 1x19 0x40}
      - {series: 'nactor_upgrade_waiting{job="nactor", instance="a", cause="hidden-instances"}', values: 0x19 1x19 0x20}
      - {series: 'nactor_upgrade_blocked{job="nactor", instance="a"}', values: 0x19 1x19 0x20}
      - {series: 'nactor_upgrade_rejected_clients{job="nactor", instance="b"}', values: 0x29 1x10 0x19}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 15m, exp_samples: []}
      - expr: count by (alertname, cause) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{alertname="NactorUpgradeBlocked", cause="hidden-instances"}', value: 1}]
      - {expr: 'count(ALERTS{alertstate="firing", cause="hidden-instances"})', eval_time: 35m, exp_samples: [{value: 2}]}
      - {expr: ALERTS, eval_time: 41m, exp_samples: []}
