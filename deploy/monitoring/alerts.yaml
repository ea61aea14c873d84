# Prometheus alerting rules for quorate. They expect scrape jobs whose names start with "quorate", as in
# prometheus.yaml. The labels job, namespace and service identify a cluster. The Prometheus operator sets the last two,
# and elsewhere they can be absent. See docs/monitoring.md.
#
#   promtool check rules alerts.yaml
#   promtool test rules alerts_test.yaml
#
# critical: users are harmed, or soon will be. warning: they may be harmed, or will be after another failure.
# Unless a description says otherwise, run its commands on any replica of the cluster.
#
# Alerts for an application have the labels host and context. Their last alternative, quorate_problems, applies to
# replicas of release 0.5.0, which cannot name the application.
groups:
  - name: quorate-requests
    rules:
      # The requests of the last minute. An application is judged by all of them, and again by the primary ones, which
      # leave out static assets, monitors and 4xx responses. Unlike increase(), the subtraction is exact for few
      # requests, and works with a scrape interval of one minute. It skips the minute after a replica's restart.
      - record: application:quorate_judged_requests:increase1m
        labels: {scope: all}
        expr: >-
          sum by (job, namespace, service, host, context, result) (quorate_application_judged_requests_total
          - quorate_application_judged_requests_total offset 1m >= 0)

      - record: application:quorate_judged_requests:increase1m
        labels: {scope: primary}
        expr: >-
          sum by (job, namespace, service, host, context, result) (quorate_application_judged_requests_total{class="primary"}
          - quorate_application_judged_requests_total offset 1m >= 0)

      # Undecided requests can be long polls. They have failed if there are 5, and 9 times as many as successes.
      - record: application:quorate_failed_requests:increase1m
        expr: >-
          sum without (result) (application:quorate_judged_requests:increase1m{result="failed"}
          or (application:quorate_judged_requests:increase1m{result="undecided"} >= 5
          and ignoring (result) application:quorate_judged_requests:increase1m{result="undecided"}
          > ignoring (result) 9 * application:quorate_judged_requests:increase1m{result="ok"}))

      # The threshold: a minute is bad if at least 5 requests and 5% have failed, or a quarter of its requests.
      # It does not count while the application has no worker, because another alert pages for that.
      - record: application:quorate_bad_minute:ratio1m
        expr: >-
          ((application:quorate_failed_requests:increase1m >= 5)
          / sum without (result) (application:quorate_judged_requests:increase1m) >= 0.05
          or application:quorate_failed_requests:increase1m
          / sum without (result) (application:quorate_judged_requests:increase1m) >= 0.25)
          unless on (job, namespace, service, host, context) ALERTS{alertname="QuorateContextWithoutWorker", alertstate="firing"}

      # Within 15 minutes, at least 10 requests have failed, and the bad time adds up to 5 minutes. It need not be
      # unbroken, so an outage that recurs also counts. The part after "or" is for releases before 0.7.0.
      - alert: QuorateErrors
        expr: >-
          max by (job, namespace, service, host, context) (
          sum_over_time(application:quorate_failed_requests:increase1m[15m:1m]) >= 10
          and count_over_time(application:quorate_bad_minute:ratio1m[15m:15s]) / 4 >= 5)
          or count_over_time((
          max by (job, namespace, service, host, context) (quorate_application_problems{code="application_failing"}) > 0
          or on (job, namespace, service) max by (job, namespace, service) (quorate_problems{code="application_failing"}) > 0)[5m:15s]) / 4 >= 5
          unless on (job, namespace, service) last_over_time(quorate_application_judged_requests_total{class="primary", result="failed"}[5m])
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.job }}: {{ $labels.host }}{{ or $labels.context `an application` }} is failing
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Many of its requests have failed, hung or been cut off in the last 15 minutes. `quorate status` shows the
            cause and what to do. If the failures are expected, as for long polls or SOAP faults, add the rule that it
            shows. The alert ends about 11 minutes after the last failure.

      - alert: QuorateApplicationAffected
        expr: >-
          max by (job, namespace, service, host, context) (quorate_application_affected or quorate_application_problems{code="application_failing"}) > 0
          unless on (job, namespace, service, host, context) ALERTS{alertname="QuorateErrors", alertstate="firing"}
        for: 7m # longer than QuorateErrors needs, so that an outage raises only one alert
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: some requests to {{ $labels.host }}{{ $labels.context }} fail or are abandoned
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            The failures have not reached the thresholds of QuorateErrors, or they may be long polls. `quorate status` shows them, and
            the rule that declares them as expected.

  - name: quorate-users
    rules:
      - alert: QuorateNoReplicaReady
        # Looks back an hour, because up is absent once service discovery has dropped all targets.
        expr: >-
          count by (job, namespace, service) (last_over_time(up{job=~"quorate.*"}[1h]))
          unless on (job, namespace, service) quorate_ready == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.job }}: no replica is ready, or Prometheus can reach none
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            On each replica, run `systemctl status quorate` to check that it is running and `quorate health` to see why
            it is not ready. If the replicas are ready, the scrapes are failing, and no other alert can fire. If all
            targets have vanished, this alert ends after an hour, even without a repair. It also fires for that hour
            after you remove a cluster or rename its job.

      - alert: QuorateContextWithoutWorker
        expr: >-
          max by (job, namespace, service, host, context) (quorate_application_problems{code="no_usable_worker"}) > 0
          or on (job, namespace, service) max by (job, namespace, service) (quorate_problems{code="no_usable_worker"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.job }}: {{ $labels.host }}{{ or $labels.context `an application` }} has no available worker
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Requests to the application fail with 503, or with 404 if a rule names the wrong balancer. `quorate status`
            shows the cause and what to do.

      - alert: QuorateSlow
        expr: >-
          histogram_quantile(0.95,
          sum by (job, namespace, service, host, context, le) (rate(quorate_application_request_duration_seconds_bucket[5m]))) > 2.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: {{ $labels.host }}{{ $labels.context }} has a 95th percentile latency of {{ $value | humanizeDuration }}
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            `quorate workers` shows how busy the workers are. If the application uses streaming or long polling, add a
            rule with `judge: false` for those paths.

      - alert: QuorateClientsRefused
        expr: >-
          sum by (job, namespace, service, instance) (increase(quorate_accept_failures_total[5m])) >= 10
          or on (job, namespace, service) max by (job, namespace, service) (quorate_problems{code="clients_refused"}) > 0
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ or $labels.instance $labels.job }} is failing to accept connections
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            A replica has run out of connections, file descriptors or memory. `quorate status` names it. Raise
            traffic.limits.connections, or LimitNOFILE in the systemd unit to what `quorate doctor` reports.

      - alert: QuoratePanics
        expr: sum by (job, namespace, service, instance, component) (increase(quorate_panics_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }}: a request panicked in the component {{ $labels.component }}
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            The request failed because of a bug in quorate. Search the replica's process log for `panicked`, and report
            the bug with the logged stack trace and the output of `quorate version`.

  - name: quorate-workers
    rules:
      - alert: QuorateWorkerOut
        expr: max by (job, namespace, service, status) (quorate_workers{status=~"down|suspect|unreachable"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: {{ $value }} worker(s) {{ $labels.status }}
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            `quorate workers` lists the affected workers and the reason. By default, a registered worker that no replica
            can reach is removed after 5 minutes, which also resolves this alert. `quorate events` shows such removals.

      - alert: QuorateApplicationUnhealthy
        # The first alternative names the worker, unless metrics.per_worker is false. Before 0.8.0, it lacks the host.
        expr: >-
          max by (job, namespace, service, worker, host, context) (quorate_worker_context_unhealthy) > 0
          or on (job, namespace, service, host, context)
          max by (job, namespace, service, host, context) (quorate_application_problems{code=~"worker_outlier|health_check_failing"}) > 0
          or on (job, namespace, service) max by (job, namespace, service) (quorate_problems{code=~"worker_outlier|health_check_failing"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: {{ $labels.host }}{{ or $labels.context `an application` }} is unhealthy on {{ or $labels.worker `a worker` }}
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            The application fails its health check on this worker, or returns many more errors than on other workers.
            `quorate status` shows the reason. Read the application's log on the worker.

      - alert: QuorateAllHealthChecksFailing
        expr: >-
          max by (job, namespace, service, host, context) (quorate_application_problems{code="all_health_checks_failing"}) > 0
          or on (job, namespace, service) max by (job, namespace, service) (quorate_problems{code="all_health_checks_failing"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.job }}: {{ $labels.host }}{{ or $labels.context `an application` }} fails its health check on all workers
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Traffic continues, but probably fails. `quorate status` shows the reason. Check what its workers have
            in common, such as a database, and whether the health check is configured correctly.

  - name: quorate-cluster
    rules:
      - alert: QuorateNoLeader
        expr: max by (job, namespace, service) (quorate_cluster_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.job }}: the cluster has no leader
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Traffic is still served, but worker registrations and other changes fail. Start the replicas that
            `quorate status` reports as missing. If they are lost permanently, see "Recovering from quorum loss" in
            docs/troubleshooting.md.

      - alert: QuorateReplicaDown
        expr: up{job=~"quorate.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} is down
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Prometheus cannot scrape the replica. Run `quorate replicas` on another replica to see whether the cluster
            can reach it, and `systemctl status quorate` on its host.

      - alert: QuorateReplicaNotReady
        expr: quorate_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} is not ready
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            The replica fails its readiness check, so the other replicas have to handle its traffic. Run
            `quorate health` on the replica to see the reason.

      - alert: QuorateReplicasApart
        expr: >-
          min by (job, namespace, service, peer) (quorate_replica_reachable) == 0
          unless on (job, namespace, service) up{job=~"quorate.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: a replica cannot reach {{ $labels.peer }}
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Both replicas are running, so the likely cause is a firewall or a network partition. Run `quorate doctor` on
            each to test the cluster ports (by default 7300/tcp, 7301/tcp and 7301/udp).

      - alert: QuorateNoReserve
        expr: >-
          max by (job, namespace, service) (quorate_cluster_failure_tolerance) == 0
          and on (job, namespace, service) max by (job, namespace, service) (quorate_cluster_wanted_voters) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: failure tolerance is 0
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            If another voter fails, the cluster loses quorum and workers cannot register. Start or replace the replica
            that `quorate status` reports as missing.

      - alert: QuorateFewVoters
        expr: >-
          max by (job, namespace, service) (quorate_cluster_voters)
          < on (job, namespace, service) max by (job, namespace, service) (quorate_cluster_wanted_voters)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: the cluster has only {{ $value }} voter(s)
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            The cluster tolerates fewer failures than intended. `quorate status` shows the target number of voters.
            Start another replica with an empty data directory; it becomes a voter automatically.

      - alert: QuorateReplicaBehind
        expr: max by (job, namespace, service) (quorate_problems{code="lagging"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: a replica is lagging behind the Raft log
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            The replica routes requests with outdated state. Identify it with `quorate status`, then check its disk, CPU
            and network.

      - alert: QuorateStateDiffers
        expr: max by (job, namespace, service) (quorate_state_differs) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.job }}: a replica's state has diverged from the others
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Identify the replica with `quorate status` and stop it. Move its data directory aside for analysis, then
            start it with an empty one.

      - alert: QuorateVersionsDiffer
        expr: count by (job, namespace, service) (count by (job, namespace, service, version) (quorate_build_info)) > 1
        for: 12h
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: replicas run {{ $value }} different versions
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            A rolling upgrade was not completed. `quorate replicas` shows the version of each replica.

      - alert: QuorateFloatingIPUnassigned
        expr: sum by (job, namespace, service, address) (quorate_floating_ip_held) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.job }}: no replica holds the floating IP {{ $labels.address }}
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Clients cannot connect to this address. `quorate floating-ips` shows why each replica cannot take it.

      - alert: QuorateFloatingIPConflict
        expr: >-
          max by (job, namespace, service) (sum by (job, namespace, service, address) (quorate_floating_ip_held)) > 1
          or max by (job, namespace, service) (quorate_problems{code="floating_ip_conflict"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.job }}: several hosts use a floating IP address
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Connections to the address can fail. Run `quorate floating-ips` on each replica, and repair the network
            partition or remove the address from the other host.

      - alert: QuorateProblem
        # Covers the problem codes without an alert of their own. worker_refused clears after only 10 minutes.
        expr: >-
          max by (job, namespace, service, code, host, context) (quorate_application_problems{code!~"application_failing|worker_outlier|health_check_failing|all_health_checks_failing|no_usable_worker"}) > 0
          or on (job, namespace, service, code)
          max by (job, namespace, service, code) (quorate_problems{code!~"clients_refused|application_failing|worker_outlier|health_check_failing|all_health_checks_failing|no_usable_worker|floating_ip_unassigned|floating_ip_conflict|no_leader|replica_unreachable|lagging|few_voters|state_differs|versions_differ|disk_full|disk_slow|disk_fails|certificate_expires|acme_no_certificate|acme_renewal_failing|clock_skew|request_panicked"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: the cluster reports the problem {{ $labels.code }}{{ if $labels.context }} for {{ $labels.host }}{{ $labels.context }}{{ end }}
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            `quorate status` shows the details and the recommended action. docs/problems.md describes each problem code.

  - name: quorate-machines
    rules:
      - alert: QuorateDiskFillsUp
        expr: quorate_data_free_bytes < 100 * 1024 * 1024
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }}: only {{ $value | humanize1024 }}B of disk space left
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Free up space on the file system of the data directory (/var/lib/quorate by default). Below 4 MiB, the
            replica stops accepting MCMP messages from workers. `quorate doctor` checks the disk.

      - alert: QuorateDiskFails
        # Looks back 5 minutes, because these problems can come and go with the writes.
        expr: max by (job, namespace, service, code) (max_over_time(quorate_problems{code=~"disk_full|disk_fails"}[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.job }}: a replica has a full or failing disk ({{ $labels.code }})
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            The replica serves traffic, but cannot store changes, so its routing becomes outdated. Identify it with
            `quorate status`, then free up space or check the disk for errors.

      - alert: QuorateDiskFails
        expr: max by (job, namespace, service, code) (max_over_time(quorate_problems{code="disk_slow"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: a replica has a slow disk ({{ $labels.code }})
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            The replica serves traffic, but delays MCMP messages from workers. Identify it with `quorate status`, then
            check which other processes write to the disk.

      - alert: QuorateDiskSlow
        expr: rate(quorate_raft_fsync_duration_seconds_sum[5m]) / rate(quorate_raft_fsync_duration_seconds_count[5m]) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }}: Raft log writes take {{ $value | humanizeDuration }} on average
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Slow writes delay worker registrations. Check which other processes write to the disk. `quorate doctor`
            measures the write latency.

      # Certificates are usually renewed after two thirds of their lifetime. A short-lived one therefore warns only in its
      # last quarter, and is critical in its last eighth. The fixed times apply alone if the lifetime is absent, as for
      # replicas up to release 0.7.0, and for a chain whose issuer expires first.
      - alert: QuorateCertificateEnds
        expr: >-
          quorate_certificate_expiry_timestamp_seconds - time() < 14 * 86400
          unless quorate_certificate_expiry_timestamp_seconds - time() >= quorate_certificate_lifetime_seconds / 4
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }}: certificate {{ $labels.file }} expires in {{ $value | humanizeDuration }}
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Renew the certificate and replace the file. The replica reloads it within two seconds,
            and `quorate doctor` shows the new expiration date.

      - alert: QuorateCertificateEnds
        expr: >-
          quorate_certificate_expiry_timestamp_seconds - time() < 2 * 86400
          unless quorate_certificate_expiry_timestamp_seconds - time() >= quorate_certificate_lifetime_seconds / 8
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }}: certificate {{ $labels.file }} expires in {{ $value | humanizeDuration }}
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            TLS connections will fail when the certificate expires. Renew it and replace the file now. The replica
            reloads it within two seconds, and `quorate doctor` shows the new expiration date.

      - alert: QuorateACMEFailing
        expr: max by (job, namespace, service, host) (quorate_acme_consecutive_failures) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: the certificate of {{ $labels.host }} cannot be obtained
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            `quorate certificates` shows the last error and when the current certificate expires. The leader keeps
            retrying.

      # The limits are those of a certificate file. A six-day certificate is due with 53 hours left, and critical with 20.
      - alert: QuorateACMEFailing
        expr: >-
          (max by (job, namespace, service, host) (quorate_acme_certificate_expiry_timestamp_seconds) - time() < 2 * 86400
          unless max by (job, namespace, service, host) (quorate_acme_certificate_expiry_timestamp_seconds) - time()
          >= max by (job, namespace, service, host) (quorate_acme_certificate_lifetime_seconds) / 8)
          and max by (job, namespace, service, host) (quorate_acme_consecutive_failures) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.job }}: the certificate of {{ $labels.host }} cannot be renewed, and expires in {{ $value | humanizeDuration }}
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            TLS connections will fail when the certificate expires. `quorate certificates` shows the last error. Correct
            its cause, and run `quorate certificates renew HOST`.

      - alert: QuorateACMENoCertificate
        expr: max by (job, namespace, service) (quorate_problems{code="acme_no_certificate"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.job }}: an ACME certificate is missing or has expired
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Clients of that host get a TLS error. `quorate status` shows the host and the cause.

      - alert: QuorateCRLExpired
        expr: quorate_crl_expiry_timestamp_seconds < time()
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }}: the certificate revocation list {{ $labels.file }} has expired
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            All client certificates of its CA are rejected, unless `client_crl_allow_expired` is set. Replace the file
            with the CA's current list. The replica reloads it within two seconds, which `quorate status` confirms.

      - alert: QuorateClocksApart
        expr: max by (job, namespace, service, peer) (abs(quorate_replica_clock_skew_seconds)) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job }}: clock skew of {{ $value | humanizeDuration }} between {{ $labels.peer }} and another replica
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            Either clock can be the wrong one. Timestamps in `quorate events` follow the majority of the clocks.
            Synchronize all hosts with NTP, and verify this with `timedatectl`.

      - alert: QuorateLogLinesDropped
        expr: increase(quorate_log_dropped_total[10m]) > 0 or increase(quorate_access_log_dropped_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} is dropping log lines
            {{- with $labels.namespace }} ({{ . }}/{{ $labels.service }}){{ end }}
          description: >-
            The destination of the process log or access log is too slow or blocked. Check the disk or the log
            collector. `quorate config print --effective --config /etc/quorate/quorate.yaml` shows both destinations.
