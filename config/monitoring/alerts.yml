# Alert rules for Prometheus. The job that scrapes the nodes is called discovery. The thresholds are
# suggestions. docs/reference/metrics.md lists the metrics.
groups:
  - name: discovery
    rules:
      - alert: DiscoveryDown
        expr: up{job="discovery"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: no metrics for a minute"
      # Covers all that `discovery status` shows. Other rules below give single causes more detail.
      - alert: DiscoveryProblem
        expr: discovery_problems > 0
        for: 2m
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.kind }}; discovery status says what to do"
      # The next two rules need a job that scrapes /metrics/apps. With max, one node that is cut off
      # raises no alert.
      - alert: DiscoveryAppDown
        expr: >-
          max by (env, app) (discovery_app_instances{state="serving"}) == 0 and
          sum by (env, app) (discovery_app_consumers) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.env }}/{{ $labels.app }}: it has consumers, and no serving instance"
      # Eureka's clients and Envoy's wildcard read all apps, so they are consumers of no single app.
      # This rule also fires for a day after an app was retired.
      - alert: DiscoveryAppEmpty
        expr: >-
          max by (env, app) (discovery_app_instances{state="serving"}) == 0 unless
          sum by (env, app) (discovery_app_consumers) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.env }}/{{ $labels.app }}: no instance is serving"
      - alert: DiscoverySplitOverloads
        expr: discovery_apps_overloaded > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: a split gives an instance over three times its share"
      - alert: DiscoverySelfPreservation
        expr: discovery_protected{state="self_preservation"} == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: evictions are paused"
      - alert: DiscoveryInstancesCrash
        expr: discovery_instances_critical > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: instances keep crashing, or fail their checks"
      - alert: DiscoveryChecksDoubted
        expr: discovery_checks_doubted == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: the checks of most machines in a zone time out"
      - alert: DiscoveryAppFailsOpen
        expr: discovery_apps_failing_open > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: an app lists unreachable instances; the log names it"
      - alert: DiscoveryChecksNotMade
        expr: >-
          increase(discovery_check_runs_total{result="skipped"}[10m]) > 0 or
          min_over_time(discovery_checks_waiting[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: checks are not allowed, or cannot keep their interval"
      - alert: DiscoveryStoreBehind
        expr: discovery_store_lag_milliseconds > 60000
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the store is behind; a crash now would lose changes"
      - alert: DiscoveryStoreFails
        expr: discovery_store_working == 0 or increase(discovery_store_failures_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the store cannot be read or written; the log says why"
      - alert: DiscoveryManyOverdue
        expr: >-
          discovery_instances_overdue > 1 and discovery_instances_overdue /
          discovery_instances_expected > 0.05
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: over 5 % of the instances miss renewals"
      - alert: DiscoveryEvictions
        expr: increase(discovery_evicted_total[10m]) > 10
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: more than 10 instances were evicted in 10 minutes, without a
            deregistration
      - alert: DiscoveryLostInstances
        expr: >-
          (sum by (instance, env) (discovery_instances) or 0 * sum by (instance, env)
          (discovery_instances offset 10m)) < 0.8 * sum by (instance, env)
          (discovery_instances offset 10m) and on (instance) up{job="discovery"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: env {{ $labels.env }} lost a fifth of its instances in 10
            minutes
      - alert: DiscoverySchedulerFile
        expr: discovery_scheduler_problems > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: something is wrong with a scheduler file; the log says what
      - alert: DiscoveryRightsFile
        expr: discovery_auth_problem == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the ACL file has a mistake; the log names it"
      - alert: DiscoveryRightsEnd
        expr: discovery_auth_expires_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: an ACL in auth.file expires in less than 14 days
      - alert: DiscoveryCertificateEnds
        expr: discovery_certificate_expires_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the certificate expires in less than 14 days"
      - alert: DiscoveryCertificateFiles
        expr: discovery_certificate_problem == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the new certificate cannot be used; the log says why"
      - alert: DiscoveryReloadProblem
        expr: discovery_reload_problem == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: the configuration file has a mistake; the node would not start
            with it
      - alert: DiscoveryWrongClock
        expr: increase(discovery_versions_refused_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: writes were refused, because a clock is far ahead"
      - alert: DiscoverySchedulesDiffer
        expr: count(count_values("digest", discovery_schedules_digest{job="discovery"})) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "nodes have different scheduler files"
      - alert: DiscoveryNodeLost
        expr: >-
          discovery_peer_up{job="discovery"} == 0 unless ignoring(kind) discovery_peer_refusing == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: node {{ $labels.peer }} of {{ $labels.zone }} does not
            answer
      - alert: DiscoveryNodeRefuses
        expr: discovery_peer_refusing == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.instance }}: node {{ $labels.peer }} refuses every message, and serves
            lists that are out of date
      - alert: DiscoveryNodeAlone
        expr: >-
          count by (instance) (discovery_peer_up) > 0 and sum by (instance) (discovery_peer_up)
          == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: this node reaches none of the other nodes"
      - alert: DiscoveryNodeUnsteady
        expr: rate(discovery_peer_calls_failed_total[5m]) > 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: calls to {{ $labels.peer }} keep failing"
      - alert: DiscoveryReplicationLags
        expr: discovery_peer_lag_milliseconds > 1000 and ignoring(kind) discovery_peer_up == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: writes wait for {{ $labels.peer }}"
      - alert: DiscoveryWritesNotTaken
        expr: >-
          increase(discovery_peer_refused_total[10m]) +
          increase(discovery_peer_overflows_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: {{ $labels.peer }} refused writes, or too many writes waited
            for it
      - alert: DiscoveryDivergence
        expr: >-
          min_over_time(discovery_peer_divergent[5m]) > 0 and
          increase(discovery_peer_comparisons_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: every comparison with {{ $labels.peer }} finds differences
      - alert: DiscoveryNodesDisagree
        expr: >-
          max(sum by (instance) (discovery_instances)) - min(sum by (instance)
          (discovery_instances)) > 10 + 0.01 * max(sum by (instance) (discovery_instances))
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "the nodes hold different numbers of instances"
      - alert: DiscoveryNotReady
        expr: max by (instance, state) (discovery_protected{state=~"joining|startup"}) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.state }} for two minutes"
      - alert: DiscoveryLimitReached
        expr: increase(discovery_limit_refusals_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.instance }}: new instances are refused: raise limits.memory_megabytes
      - alert: DiscoveryAcceptPaused
        expr: sum by (instance) (increase(discovery_accept_pauses_total[5m])) > 0
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.instance }}: new connections had to wait, because no file could be opened
      - alert: DiscoveryGreedyClient
        expr: sum by (instance, reason) (increase(discovery_connections_given_up_total[5m])) > 0
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: one address takes most of the {{ $labels.reason }}; the log
            names it
      - alert: DiscoveryFilesRunOut
        expr: process_open_fds{job="discovery"} / process_max_fds{job="discovery"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: over 80 % of the file descriptors are open"
      - alert: DiscoveryBadRequests
        expr: sum by (instance, route) (rate(discovery_requests_total{code="-400"}[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: a client keeps sending bad {{ $labels.route }} requests"
      - alert: DiscoveryMalformedRequests
        expr: sum by (instance, reason) (increase(discovery_malformed_requests_total[10m])) > 10
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: requests arrive that are not valid HTTP ({{ $labels.reason
            }})
      - alert: DiscoveryRenewalsUnknown
        expr: rate(discovery_requests_total{route="renew",code="-404"}[5m]) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: clients renew instances that are not registered, and do not
            register them
      - alert: DiscoveryLoopStalls
        expr: max by (instance) (discovery_loop_lag_microseconds) > 250000
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: event loop turns take over 250 ms"
      - alert: DiscoveryPollSpin
        expr: >-
          sum by (instance) (rate(discovery_poll_wake_total{reason="at_once"}[5m])) > 2 * sum by
          (instance) (discovery_pollers) + 50
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: clients poll again and again without keeping the timestamp
      - alert: DiscoveryZoneSpills
        expr: max by (zone) (discovery_apps_spilling) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $value }} apps have too few instances in {{ $labels.zone }}, and send requests to
            other zones
      - alert: DiscoveryImportStale
        expr: >-
          min by (source) (discovery_import_age_seconds) > 150 or (max by (source)
          (max_over_time(discovery_import_age_seconds[1d])) unless on (source)
          discovery_import_age_seconds)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.source }}: the importer is cut off or gone, so its lists are stale"
      - alert: DiscoveryImportIncomplete
        # In a partition the gauges are those of each side in turn.
        expr: >-
          max_over_time(discovery_import_pods_spared[2m]) +
          max_over_time(discovery_import_pods_refused[2m]) > 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.source }}: {{ $value }} pods are wrong; see the importer's log"
