# promtool test rules alerts_test.yaml
#
# The first test checks that a healthy cluster fires no alert. Every other test simulates one fault and lists all
# alerts that it fires.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: healthy cluster; lb3 is restarted after 50 minutes, and another cluster has a single replica
    interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="lb1:7302"}', values: 1+0x120}
      - {series: 'up{job="quorate", instance="lb2:7302"}', values: 1+0x120}
      - {series: 'up{job="quorate", instance="lb3:7302"}', values: 1+0x50 0 1+0x69}
      - {series: 'quorate_ready{job="quorate", instance="lb1:7302"}', values: 1+0x120}
      - {series: 'quorate_ready{job="quorate", instance="lb2:7302"}', values: 1+0x120}
      - {series: 'quorate_ready{job="quorate", instance="lb3:7302"}', values: 1+0x50 _ 0 1+0x68}
      - {series: 'quorate_build_info{job="quorate", instance="lb1:7302", version="1.4.0"}', values: 1+0x120}
      - {series: 'quorate_build_info{job="quorate", instance="lb2:7302", version="1.4.0"}', values: 1+0x120}
      - {series: 'quorate_build_info{job="quorate", instance="lb3:7302", version="1.4.0"}', values: 1+0x120}
      - {series: 'quorate_cluster_has_leader{job="quorate", instance="lb1:7302"}', values: 1+0x120}
      - {series: 'quorate_cluster_voters{job="quorate", instance="lb1:7302"}', values: 3+0x120}
      - {series: 'quorate_cluster_wanted_voters{job="quorate", instance="lb1:7302"}', values: 3+0x120}
      - {series: 'quorate_cluster_failure_tolerance{job="quorate", instance="lb1:7302"}', values: 1+0x50 0 0 1+0x68}
      - {series: 'quorate_replica_reachable{job="quorate", instance="lb1:7302", peer="lb2"}', values: 1+0x120}
      - {series: 'quorate_replica_reachable{job="quorate", instance="lb1:7302", peer="lb3"}', values: 1+0x50 0 1+0x69}
      - {series: 'quorate_replica_clock_skew_seconds{job="quorate", instance="lb1:7302", peer="lb2"}', values: -0.2+0x120}
      - {series: 'quorate_state_differs{job="quorate", instance="lb1:7302"}', values: 0+0x120}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="no_usable_worker"}', values: 0+0x120}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="lagging"}', values: 0+0x120}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="disk_slow"}', values: 0+0x120}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="over_limit"}', values: 0+0x120}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="versions_differ"}', values: 0+0x120}
      - {series: 'quorate_workers{job="quorate", instance="lb1:7302", status="up"}', values: 4+0x120}
      - {series: 'quorate_workers{job="quorate", instance="lb1:7302", status="draining"}', values: 1+0x120}
      - {series: 'quorate_workers{job="quorate", instance="lb1:7302", status="unreachable"}', values: 0+0x50 1 0+0x69}
      - {series: 'quorate_application_request_duration_seconds_bucket{job="quorate", instance="lb1:7302", context="/shop", le="2.5"}', values: 0+5950x120}
      - {series: 'quorate_application_request_duration_seconds_bucket{job="quorate", instance="lb1:7302", context="/shop", le="5"}', values: 0+6006x120}
      - {series: 'quorate_application_request_duration_seconds_bucket{job="quorate", instance="lb1:7302", context="/shop", le="+Inf"}', values: 0+6006x120}
      - {series: 'quorate_application_requests_total{job="quorate", instance="lb1:7302", context="/shop", code="2xx"}', values: 0+6000x120}
      - {series: 'quorate_application_requests_total{job="quorate", instance="lb1:7302", context="/shop", code="5xx"}', values: 0+6x120}
      - {series: 'quorate_accept_failures_total{job="quorate", instance="lb1:7302"}', values: 7+0x120}
      - {series: 'quorate_panics_total{job="quorate", instance="lb1:7302", component="proxy"}', values: 7+0x120}
      - {series: 'quorate_log_dropped_total{job="quorate", instance="lb1:7302"}', values: 7+0x120}
      - {series: 'quorate_access_log_dropped_total{job="quorate", instance="lb1:7302"}', values: 7+0x120}
      - {series: 'quorate_data_free_bytes{job="quorate", instance="lb1:7302"}', values: 9000000000+0x120}
      - {series: 'quorate_raft_fsync_duration_seconds_sum{job="quorate", instance="lb1:7302"}', values: 0+0.12x120}
      - {series: 'quorate_raft_fsync_duration_seconds_count{job="quorate", instance="lb1:7302"}', values: 0+60x120}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="shop.pem"}', values: 7776000+0x120}
      - {series: 'up{job="quorate-try", instance="lb9:7302"}', values: 1+0x120}
      - {series: 'quorate_ready{job="quorate-try", instance="lb9:7302"}', values: 1+0x120}
      - {series: 'quorate_cluster_failure_tolerance{job="quorate-try", instance="lb9:7302"}', values: 0+0x120}
      - {series: 'quorate_cluster_wanted_voters{job="quorate-try", instance="lb9:7302"}', values: 1+0x120}
      - {series: 'quorate_cluster_voters{job="quorate-try", instance="lb9:7302"}', values: 1+0x120}
      - {series: 'up{job="node", instance="lb1:9100"}', values: 0+0x120}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 51m
        exp_samples: []
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 52m
        exp_samples: []
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 53m
        exp_samples: []
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 120m
        exp_samples: []

  - name: no replica is ready
    interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="lb1:7302"}', values: 1+0x30}
      - {series: 'up{job="quorate", instance="lb2:7302"}', values: 1+0x30}
      - {series: 'quorate_ready{job="quorate", instance="lb1:7302"}', values: 0+0x30}
      - {series: 'quorate_ready{job="quorate", instance="lb2:7302"}', values: 0+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateNoReplicaReady", severity="critical"}', value: 1}
          - {labels: '{alertname="QuorateReplicaNotReady", severity="warning"}', value: 2}

  - name: no replica is running
    interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="lb1:7302"}', values: 0+0x30}
      - {series: 'up{job="quorate", instance="lb2:7302"}', values: 0+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateNoReplicaReady", severity="critical"}', value: 1}
          - {labels: '{alertname="QuorateReplicaDown", severity="warning"}', value: 2}

  - name: all targets of one Helm release vanish, while the pods of another are replaced
    interval: 1m
    input_series:
      - {series: 'up{job="quorate", namespace="production", service="lb-peers", instance="a"}', values: 1x5 stale}
      - {series: 'quorate_ready{job="quorate", namespace="production", service="lb-peers", instance="a"}', values: 1x5 stale}
      - {series: 'up{job="quorate", namespace="staging", service="lb-peers", instance="b"}', values: 1x5 stale}
      - {series: 'quorate_ready{job="quorate", namespace="staging", service="lb-peers", instance="b"}', values: 1x5 stale}
      - {series: 'up{job="quorate", namespace="staging", service="lb-peers", instance="c"}', values: _x5 1x70}
      - {series: 'quorate_ready{job="quorate", namespace="staging", service="lb-peers", instance="c"}', values: _x5 1x70}
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="QuorateNoReplicaReady", namespace="production"}', value: 1}
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: []

  - name: one worker of a site fails its health check
    interval: 1m
    input_series:
      - {series: 'quorate_worker_context_unhealthy{job="quorate", instance="lb1:7302", worker="w1", host="shop.example", context="/", state="failing"}', values: 1x30}
      - {series: 'quorate_application_problems{job="quorate", instance="lb1:7302", code="health_check_failing", host="shop.example", context="/"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, host, worker) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateApplicationUnhealthy", host="shop.example", worker="w1"}', value: 1}

  - name: an application has no worker
    interval: 1m
    input_series:
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="no_usable_worker"}', values: 1+0x30}
      - {series: 'quorate_problems{job="quorate", instance="lb2:7302", code="no_usable_worker"}', values: 1+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateContextWithoutWorker", severity="critical"}', value: 1}

  - name: an application fails on one worker, and then fails its health check on all
    interval: 1m
    input_series:
      - {series: 'quorate_worker_context_unhealthy{job="quorate", instance="lb1:7302", worker="w1", context="/shop", state="outlier"}', values: 1x30}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="worker_outlier"}', values: 1x30}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="all_health_checks_failing"}', values: 0x10 1x19}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="QuorateApplicationUnhealthy", severity="warning"}', value: 1}
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorateAllHealthChecksFailing", severity="critical"}', value: 1}

  - name: one request in ten fails for 20 minutes, all of them through one replica
    interval: 1m
    input_series:
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", context="/shop", class="primary", result="ok"}', values: 0+0x40}
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", context="/shop", class="primary", result="failed"}', values: 0+6x20 120x20}
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb2:7302", context="/shop", class="primary", result="ok"}', values: 0+54x40}
      - {series: 'quorate_application_affected{job="quorate", instance="lb1:7302", context="/shop"}', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="QuorateErrors", severity="critical"}', value: 1}
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 33m
        exp_samples: []

  - name: one application has no worker, while another context of its host and another site fail
    interval: 1m
    input_series:
      - {series: 'quorate_application_problems{job="quorate", instance="lb1:7302", code="no_usable_worker", host="shop.example", context="/"}', values: 1x20}
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", host="shop.example", context="/", class="primary", result="ok"}', values: 0+0x20}
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", host="shop.example", context="/", class="primary", result="failed"}', values: 0+60x20}
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", host="shop.example", context="/api", class="primary", result="ok"}', values: 0+0x20}
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", host="shop.example", context="/api", class="primary", result="failed"}', values: 0+60x20}
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", host="blog.example", context="/", class="primary", result="ok"}', values: 0+0x20}
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", host="blog.example", context="/", class="primary", result="failed"}', values: 0+60x20}
    promql_expr_test:
      - expr: count by (alertname, host, context) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateContextWithoutWorker", host="shop.example", context="/"}', value: 1}
          - {labels: '{alertname="QuorateErrors", host="shop.example", context="/api"}', value: 1}
          - {labels: '{alertname="QuorateErrors", host="blog.example", context="/"}', value: 1}

  - name: one request in 25 fails, and the status has yet to end its problem
    interval: 1m
    input_series:
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", context="/shop", class="primary", result="ok"}', values: 0+960x30}
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", context="/shop", class="primary", result="failed"}', values: 0+40x30}
      - {series: 'quorate_application_problems{job="quorate", instance="lb1:7302", code="application_failing", context="/shop"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorateApplicationAffected", severity="warning"}', value: 1}

  - name: clients abandon long polls beside ordinary pages
    interval: 1m
    input_series:
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", context="/shop", class="primary", result="ok"}', values: 0+60x30}
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", context="/shop", class="primary", result="undecided"}', values: 0+120x30}
      - {series: 'quorate_application_affected{job="quorate", instance="lb1:7302", context="/shop"}', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="QuorateApplicationAffected", severity="warning"}', value: 1}

  - name: a replica with earlier failures restarts during an outage
    interval: 1m
    input_series:
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", context="/shop", class="primary", result="ok"}', values: 5000x8 0x20}
      - {series: 'quorate_application_judged_requests_total{job="quorate", instance="lb1:7302", context="/shop", class="primary", result="failed"}', values: 9000+6x8 0+6x20}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="QuorateErrors", severity="critical"}', value: 1}

  - name: one request in ten fails, with release 0.5.0
    interval: 1m
    input_series:
      - {series: 'quorate_application_requests_total{job="quorate", instance="lb1:7302", context="/shop", code="2xx"}', values: 0+54x30}
      - {series: 'quorate_application_requests_total{job="quorate", instance="lb1:7302", context="/shop", code="5xx"}', values: 0+6x30}
      - {series: 'quorate_application_requests_total{job="quorate", instance="lb1:7302", context="/news", code="2xx"}', values: 0+60x30}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="application_failing"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorateErrors", severity="critical"}', value: 1}

  - name: each site has its own alert
    interval: 1m
    input_series:
      - {series: 'quorate_application_problems{job="quorate", instance="lb1:7302", code="no_usable_worker", host="pay.example", context="/"}', values: 1x30}
      - {series: 'quorate_application_problems{job="quorate", instance="lb1:7302", code="no_usable_worker", host="wiki.example", context="/"}', values: 1x30}
      - {series: 'quorate_application_problems{job="quorate", instance="lb1:7302", code="application_failing", host="shop.example", context="/"}', values: 1x30}
      - {series: 'quorate_application_problems{job="quorate", instance="lb1:7302", code="all_health_checks_failing", host="git.example", context="/"}', values: 1x30}
      - {series: 'quorate_application_problems{job="quorate", instance="lb1:7302", code="worker_outlier", host="sso.example", context="/"}', values: 1x30}
      - {series: 'quorate_application_problems{job="quorate", instance="lb1:7302", code="rollout_rolled_back", host="news.example", context="/"}', values: 1x30}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="no_usable_worker"}', values: 1x30}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="application_failing"}', values: 1x30}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="all_health_checks_failing"}', values: 1x30}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="worker_outlier"}', values: 1x30}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="rollout_rolled_back"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, host, context) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateContextWithoutWorker", host="pay.example", context="/"}', value: 1}
          - {labels: '{alertname="QuorateContextWithoutWorker", host="wiki.example", context="/"}', value: 1}
          - {labels: '{alertname="QuorateErrors", host="shop.example", context="/"}', value: 1}
          - {labels: '{alertname="QuorateAllHealthChecksFailing", host="git.example", context="/"}', value: 1}
          - {labels: '{alertname="QuorateApplicationUnhealthy", host="sso.example", context="/"}', value: 1}
          - {labels: '{alertname="QuorateProblem", host="news.example", context="/"}', value: 1}

  - name: two errors on a quiet site
    interval: 1m
    input_series:
      - {series: 'quorate_application_requests_total{job="quorate", instance="lb1:7302", context="/shop", code="5xx"}', values: 0 0 0 1 1 1 2x20}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="application_failing"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []

  - name: a replica is at its connection limit
    interval: 1m
    input_series:
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="clients_refused"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateClientsRefused", severity="critical"}', value: 1}

  - name: requests take three seconds
    interval: 1m
    input_series:
      - {series: 'quorate_application_request_duration_seconds_bucket{job="quorate", instance="lb1:7302", context="/shop", le="2.5"}', values: 0+0x30}
      - {series: 'quorate_application_request_duration_seconds_bucket{job="quorate", instance="lb1:7302", context="/shop", le="5"}', values: 0+60x30}
      - {series: 'quorate_application_request_duration_seconds_bucket{job="quorate", instance="lb1:7302", context="/shop", le="+Inf"}', values: 0+60x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorateSlow", severity="warning"}', value: 1}

  - name: a replica runs out of file descriptors
    interval: 1m
    input_series:
      - {series: 'quorate_accept_failures_total{job="quorate", instance="lb1:7302"}', values: 0+0x10 0+3x20}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorateClientsRefused", severity="critical"}', value: 1}

  - name: one connection is not accepted at once
    interval: 1m
    input_series:
      - {series: 'quorate_accept_failures_total{job="quorate", instance="lb1:7302"}', values: 0x10 1x20}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples: []

  - name: one request panics
    interval: 1m
    input_series:
      - {series: 'quorate_panics_total{job="quorate", instance="lb1:7302", component="proxy"}', values: 0+0x10 1+0x30}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="request_panicked"}', values: 0+0x10 1+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuoratePanics", severity="warning"}', value: 1}
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []

  - name: a worker is unreachable
    interval: 1m
    input_series:
      - {series: 'quorate_workers{job="quorate", instance="lb1:7302", status="up"}', values: 3+0x30}
      - {series: 'quorate_workers{job="quorate", instance="lb2:7302", status="up"}', values: 3+0x30}
      - {series: 'quorate_workers{job="quorate", instance="lb1:7302", status="unreachable"}', values: 1+0x30}
      - {series: 'quorate_workers{job="quorate", instance="lb2:7302", status="unreachable"}', values: 1+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateWorkerOut", severity="warning"}', value: 1}

  - name: two of three replicas are lost
    interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="lb1:7302"}', values: 1+0x30}
      - {series: 'up{job="quorate", instance="lb2:7302"}', values: 0+0x30}
      - {series: 'up{job="quorate", instance="lb3:7302"}', values: 0+0x30}
      - {series: 'quorate_ready{job="quorate", instance="lb1:7302"}', values: 1+0x30}
      - {series: 'quorate_cluster_has_leader{job="quorate", instance="lb1:7302"}', values: 0+0x30}
      - {series: 'quorate_cluster_failure_tolerance{job="quorate", instance="lb1:7302"}', values: 0+0x30}
      - {series: 'quorate_cluster_wanted_voters{job="quorate", instance="lb1:7302"}', values: 3+0x30}
      - {series: 'quorate_replica_reachable{job="quorate", instance="lb1:7302", peer="lb2"}', values: 0+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateNoLeader", severity="critical"}', value: 1}
          - {labels: '{alertname="QuorateReplicaDown", severity="warning"}', value: 2}
          - {labels: '{alertname="QuorateNoReserve", severity="warning"}', value: 1}

  - name: lb3 is running, but partitioned from the others
    interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="lb1:7302"}', values: 1+0x30}
      - {series: 'up{job="quorate", instance="lb2:7302"}', values: 1+0x30}
      - {series: 'up{job="quorate", instance="lb3:7302"}', values: 1+0x30}
      - {series: 'quorate_ready{job="quorate", instance="lb1:7302"}', values: 1+0x30}
      - {series: 'quorate_ready{job="quorate", instance="lb2:7302"}', values: 1+0x30}
      - {series: 'quorate_ready{job="quorate", instance="lb3:7302"}', values: 1+0x30}
      - {series: 'quorate_cluster_has_leader{job="quorate", instance="lb1:7302"}', values: 1+0x30}
      - {series: 'quorate_cluster_has_leader{job="quorate", instance="lb3:7302"}', values: 0+0x30}
      - {series: 'quorate_replica_reachable{job="quorate", instance="lb1:7302", peer="lb3"}', values: 0+0x30}
      - {series: 'quorate_replica_reachable{job="quorate", instance="lb2:7302", peer="lb3"}', values: 0+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateReplicasApart", severity="warning"}', value: 1}

  - name: a replica was removed
    interval: 1m
    input_series:
      - {series: 'quorate_cluster_voters{job="quorate", instance="lb1:7302"}', values: 2+0x30}
      - {series: 'quorate_cluster_wanted_voters{job="quorate", instance="lb1:7302"}', values: 3+0x30}
      - {series: 'quorate_cluster_failure_tolerance{job="quorate", instance="lb1:7302"}', values: 0+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorateFewVoters", severity="warning"}', value: 1}
          - {labels: '{alertname="QuorateNoReserve", severity="warning"}', value: 1}

  - name: a replica lags behind the Raft log
    interval: 1m
    input_series:
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="lagging"}', values: 1+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateReplicaBehind", severity="warning"}', value: 1}

  - name: the state of a replica has diverged
    interval: 1m
    input_series:
      - {series: 'quorate_state_differs{job="quorate", instance="lb1:7302"}', values: 1+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateStateDiffers", severity="critical"}', value: 1}

  - name: a rolling upgrade was not completed
    interval: 1m
    input_series:
      - {series: 'quorate_build_info{job="quorate", instance="lb1:7302", version="1.4.0"}', values: 1+0x780}
      - {series: 'quorate_build_info{job="quorate", instance="lb2:7302", version="1.5.0"}', values: 1+0x780}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 11h
        exp_samples: []
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 13h
        exp_samples:
          - {labels: '{alertname="QuorateVersionsDiffer", severity="warning"}', value: 1}

  - name: a worker has more applications than a limit allows
    interval: 1m
    input_series:
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="over_limit"}', values: 1+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateProblem", severity="warning"}', value: 1}

  - name: the disk fills up
    interval: 1m
    input_series:
      - {series: 'quorate_data_free_bytes{job="quorate", instance="lb1:7302"}', values: 200000000-10000000x15 50000000+0x15}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="QuorateDiskFillsUp", severity="warning"}', value: 1}

  - name: a write hung for half a minute
    interval: 1m
    input_series:
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="disk_slow"}', values: 0 0 1 0+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="QuorateDiskFails", severity="warning"}', value: 1}
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []

  - name: a disk is full
    interval: 1m
    input_series:
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="disk_full"}', values: 0 0 1 0+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="QuorateDiskFails", severity="critical"}', value: 1}

  - name: a write takes 100 ms
    interval: 1m
    input_series:
      - {series: 'quorate_raft_fsync_duration_seconds_sum{job="quorate", instance="lb1:7302"}', values: 0+6x30}
      - {series: 'quorate_raft_fsync_duration_seconds_count{job="quorate", instance="lb1:7302"}', values: 0+60x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorateDiskSlow", severity="warning"}', value: 1}

  - name: one certificate expires in ten days, another in one day, and the replica exports no lifetimes
    interval: 1m
    input_series:
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="shop.pem"}', values: 864000+0x30}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="api.pem"}', values: 86400+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorateCertificateEnds", severity="warning"}', value: 2}
          - {labels: '{alertname="QuorateCertificateEnds", severity="critical"}', value: 1}

  # The next tests show certificates of 160 hours, 47 days and 200 days at several ages. The clock starts at 0, so an
  # expiry time is also the time that is left.
  - name: certificate files and ACME certificates are due for renewal, with a third of their lifetime left
    interval: 1m
    input_series:
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="6d.pem"}', values: 192000+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="6d.pem"}', values: 576000+0x40}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="47d.pem"}', values: 1353600+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="47d.pem"}', values: 4060800+0x40}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="200d.pem"}', values: 5760000+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="200d.pem"}', values: 17280000+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="6d.example"}', values: 192000+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="6d.example"}', values: 576000+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="6d.example"}', values: 0+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="47d.example"}', values: 1353600+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="47d.example"}', values: 4060800+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="47d.example"}', values: 0+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="200d.example"}', values: 5760000+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="200d.example"}', values: 17280000+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="200d.example"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: []

  - name: certificate files are an hour short of a warning, with 41 hours, 283 hours and 337 hours left
    interval: 1m
    input_series:
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="6d.pem"}', values: 147600+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="6d.pem"}', values: 576000+0x40}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="47d.pem"}', values: 1018800+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="47d.pem"}', values: 4060800+0x40}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="200d.pem"}', values: 1213200+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="200d.pem"}', values: 17280000+0x40}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: []

  - name: certificate files are overdue, with 40 hours, 282 hours and 14 days left
    interval: 1m
    input_series:
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="6d.pem"}', values: 144000+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="6d.pem"}', values: 576000+0x40}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="47d.pem"}', values: 1015200+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="47d.pem"}', values: 4060800+0x40}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="200d.pem"}', values: 1209600+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="200d.pem"}', values: 17280000+0x40}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="QuorateCertificateEnds", severity="warning"}', value: 3}

  - name: certificate files are an hour short of critical, with 21 hours and 49 hours left
    interval: 1m
    input_series:
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="6d.pem"}', values: 75600+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="6d.pem"}', values: 576000+0x40}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="47d.pem"}', values: 176400+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="47d.pem"}', values: 4060800+0x40}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="200d.pem"}', values: 176400+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="200d.pem"}', values: 17280000+0x40}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="QuorateCertificateEnds", severity="warning"}', value: 3}

  - name: certificate files have 20 hours and two days left
    interval: 1m
    input_series:
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="6d.pem"}', values: 72000+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="6d.pem"}', values: 576000+0x40}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="47d.pem"}', values: 172800+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="47d.pem"}', values: 4060800+0x40}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="200d.pem"}', values: 172800+0x40}
      - {series: 'quorate_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", file="200d.pem"}', values: 17280000+0x40}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="QuorateCertificateEnds", severity="warning"}', value: 3}
          - {labels: '{alertname="QuorateCertificateEnds", severity="critical"}', value: 3}

  - name: ACME renewals fail from the time at which they are due
    interval: 1m
    input_series:
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="6d.example"}', values: 192000+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="6d.example"}', values: 576000+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="6d.example"}', values: 1+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="47d.example"}', values: 1353600+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="47d.example"}', values: 4060800+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="47d.example"}', values: 1+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="200d.example"}', values: 5760000+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="200d.example"}', values: 17280000+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="200d.example"}', values: 1+0x40}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="QuorateACMEFailing", severity="warning"}', value: 3}

  - name: ACME renewals still fail with 21 hours and 49 hours left
    interval: 1m
    input_series:
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="6d.example"}', values: 75600+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="6d.example"}', values: 576000+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="6d.example"}', values: 9+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="47d.example"}', values: 176400+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="47d.example"}', values: 4060800+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="47d.example"}', values: 9+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="200d.example"}', values: 176400+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="200d.example"}', values: 17280000+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="200d.example"}', values: 9+0x40}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="QuorateACMEFailing", severity="warning"}', value: 3}

  - name: ACME renewals still fail with 20 hours and two days left, also on a replica that exports no lifetime
    interval: 1m
    input_series:
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="6d.example"}', values: 72000+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="6d.example"}', values: 576000+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="6d.example"}', values: 9+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="47d.example"}', values: 172800+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="47d.example"}', values: 4060800+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="47d.example"}', values: 9+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="200d.example"}', values: 172800+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="200d.example"}', values: 17280000+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="200d.example"}', values: 9+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="older.example"}', values: 172800+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="older.example"}', values: 9+0x40}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="QuorateACMEFailing", severity="warning"}', value: 4}
          - {labels: '{alertname="QuorateACMEFailing", severity="critical"}', value: 4}

  - name: ACME certificates have little time left, but no renewal has failed
    interval: 1m
    input_series:
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="6d.example"}', values: 72000+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="6d.example"}', values: 576000+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="6d.example"}', values: 0+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="47d.example"}', values: 172800+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="47d.example"}', values: 4060800+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="47d.example"}', values: 0+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="200d.example"}', values: 172800+0x40}
      - {series: 'quorate_acme_certificate_lifetime_seconds{job="quorate", instance="lb1:7302", host="200d.example"}', values: 17280000+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="200d.example"}', values: 0+0x40}
      - {series: 'quorate_acme_certificate_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", host="older.example"}', values: 172800+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="older.example"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: []

  - name: one ACME host has no certificate, and another recovers
    interval: 1m
    input_series:
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="a.example"}', values: 1+0x40}
      - {series: 'quorate_acme_consecutive_failures{job="quorate", instance="lb1:7302", host="b.example"}', values: 1+0x10 0+0x30}
      - {series: 'quorate_problems{job="quorate", instance="lb1:7302", code="acme_no_certificate"}', values: 1+0x40}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="QuorateACMEFailing", severity="warning"}', value: 1}
          - {labels: '{alertname="QuorateACMENoCertificate", severity="critical"}', value: 1}

  - name: one floating IP address has no holder, and another has two
    interval: 1m
    input_series:
      - {series: 'quorate_floating_ip_held{job="quorate", instance="lb1:7302", address="192.0.2.10"}', values: 0+0x30}
      - {series: 'quorate_floating_ip_held{job="quorate", instance="lb1:7302", address="192.0.2.11"}', values: 1+0x30}
      - {series: 'quorate_floating_ip_held{job="quorate", instance="lb2:7302", address="192.0.2.11"}', values: 1+0x30}
      - {series: 'quorate_floating_ip_held{job="quorate", instance="lb1:7302", address="192.0.2.12"}', values: 0+0x30}
      - {series: 'quorate_floating_ip_held{job="quorate", instance="lb2:7302", address="192.0.2.12"}', values: 1+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="QuorateFloatingIPUnassigned", severity="critical"}', value: 1}
          - {labels: '{alertname="QuorateFloatingIPConflict", severity="critical"}', value: 1}

  - name: one revocation list has expired, and another is valid
    interval: 1m
    input_series:
      - {series: 'quorate_crl_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="old.crl"}', values: 60+0x30}
      - {series: 'quorate_crl_expiry_timestamp_seconds{job="quorate", instance="lb1:7302", file="new.crl"}', values: 86400+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="QuorateCRLExpired", severity="critical"}', value: 1}

  - name: a clock is three seconds behind
    interval: 1m
    input_series:
      - {series: 'quorate_replica_clock_skew_seconds{job="quorate", instance="lb1:7302", peer="lb2"}', values: -3+0x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateClocksApart", severity="warning"}', value: 1}

  - name: one replica drops process log lines, another drops access log lines
    interval: 1m
    input_series:
      - {series: 'quorate_log_dropped_total{job="quorate", instance="lb1:7302"}', values: 0+5x30}
      - {series: 'quorate_access_log_dropped_total{job="quorate", instance="lb1:7302"}', values: 0+0x30}
      - {series: 'quorate_log_dropped_total{job="quorate", instance="lb2:7302"}', values: 0+0x30}
      - {series: 'quorate_access_log_dropped_total{job="quorate", instance="lb2:7302"}', values: 0+5x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="QuorateLogLinesDropped", severity="warning"}', value: 2}
