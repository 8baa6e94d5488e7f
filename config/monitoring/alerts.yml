# Alert rules for Prometheus. The job that scrapes the nodes is called discovery. With several
# clusters, each target has the label cluster. The thresholds are suggestions.
# docs/reference/metrics.md lists the metrics.
groups:
  - name: discovery
    rules:
      # A node that its peers miss too is left to DiscoveryProblem.
      - alert: DiscoveryDown
        expr: >-
          up{job="discovery"} == 0
          unless on (cluster) discovery_problems{kind="peer_unreachable"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: no metrics for a minute"
      # A pod that is deleted or pending is no target, so it is not down. For a cluster that you
      # have retired beside others, this rule fires for a day.
      - alert: DiscoveryNoTargets
        expr: >-
          (group by (cluster) (max_over_time(up{job="discovery"}[1d])) unless
          group by (cluster) (up{job="discovery"})) or on () absent(up{job="discovery"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus knows no node of the cluster {{ $labels.cluster }}"
      # Covers what `discovery status` shows, and takes its severity from the metric. Every node
      # reports a broken app, so those problems are left to the rules with the label app.
      - alert: DiscoveryProblem
        expr: max by (cluster, kind, severity) (discovery_problems{kind!~"app_.*"}) > 0
        for: 2m
        annotations:
          summary: "{{ $labels.kind }}: discovery status names the nodes, and says what to do"
      # A reload can be refused although a start would take the file, so this is no kind of problem.
      - alert: DiscoveryReloadProblem
        expr: discovery_reload_problem == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the node has refused its last reload; the log says why"
      - alert: DiscoveryAppsNotScraped
        expr: >-
          group by (cluster) (up{job="discovery"} == 1) unless on (cluster) discovery_apps_unlisted
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "no node gives Prometheus /metrics/apps, so no alert for an app can fire"
      # The next three rules need a job that scrapes /metrics/apps. At most one fires for an app.
      # With max, one node that is cut off raises no alert. The envs bench-* are load tests.
      - alert: DiscoveryAppDown
        expr: >-
          max by (cluster, env, app) (discovery_app_instances{state="serving",env!~"bench-.*"}) == 0
          and on (cluster, env, app) (discovery_app_consumers > 0 or
          discovery_app_instances{state=~"failing|unreachable"} > 0)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.env }}/{{ $labels.app }}: no instance is serving, and it has consumers or
            failed instances
      # Eureka's clients and Envoy's wildcard read all apps, so they are consumers of no single app.
      # This rule also fires for a day after an app was retired.
      - alert: DiscoveryAppEmpty
        expr: >-
          max by (cluster, env, app) (discovery_app_instances{state="serving",env!~"bench-.*"}) == 0
          unless on (cluster, env, app) (discovery_app_consumers > 0 or
          discovery_app_instances{state=~"failing|unreachable"} > 0)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.env }}/{{ $labels.app }}: no instance is serving"
      - alert: DiscoveryAppDegraded
        expr: >-
          max by (cluster, env, app) (discovery_app_instances{state="serving",env!~"bench-.*"}) > 0
          and on (cluster, env, app) discovery_app_instances{state=~"failing|unreachable"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.env }}/{{ $labels.app }}: instances are failing or unreachable"
      - alert: DiscoveryChecksNotMade
        expr: >-
          increase(discovery_check_runs_total{result="skipped"}[10m]) > 0 or
          min_over_time(discovery_checks_waiting[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: checks are not allowed, or cannot keep their interval"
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
          (sum by (cluster, instance, env) (discovery_instances) or
          0 * sum by (cluster, instance, env) (discovery_instances offset 10m))
          < 0.8 * sum by (cluster, instance, env) (discovery_instances{env!~"bench-.*"} offset 10m)
          and on (cluster, instance) up{job="discovery"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: env {{ $labels.env }} lost a fifth of its instances in 10
            minutes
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
          0.99 * max by (cluster) (sum by (cluster, instance) (discovery_instances))
          - min by (cluster) (sum by (cluster, instance) (discovery_instances)) > 10
          unless on (cluster) discovery_problems{kind="peer_unreachable"} > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "the nodes hold different numbers of instances"
      - alert: DiscoveryLimitReached
        expr: increase(discovery_limit_refusals_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.instance }}: new instances are refused: raise limits.memory_megabytes
      - alert: DiscoveryAcceptPaused
        expr: sum by (cluster, instance) (increase(discovery_accept_pauses_total[5m])) > 0
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.instance }}: new connections had to wait, because no file could be opened
      - alert: DiscoveryGreedyClient
        expr: >-
          sum by (cluster, instance, reason) (increase(discovery_connections_given_up_total[5m]))
          > 0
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
        expr: >-
          sum by (cluster, instance, route)
          (rate(discovery_requests_total{code="-400"}[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: a client keeps sending bad {{ $labels.route }} requests"
      - alert: DiscoveryMalformedRequests
        expr: >-
          sum by (cluster, instance, reason) (increase(discovery_malformed_requests_total[10m]))
          > 10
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
        expr: max by (cluster, instance) (discovery_loop_lag_microseconds) > 250000
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: event loop turns take over 250 ms"
      - alert: DiscoveryPollSpin
        expr: >-
          sum by (cluster, instance) (rate(discovery_poll_wake_total{reason="at_once"}[5m]))
          > 2 * sum by (cluster, instance) (discovery_pollers) + 50
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }}: clients poll again and again without keeping the timestamp
      - alert: DiscoveryZoneSpills
        expr: max by (cluster, zone) (discovery_apps_spilling) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $value }} apps have too few instances in {{ $labels.zone }}, and send requests to
            other zones
      - alert: DiscoveryImportStale
        expr: >-
          min by (cluster, source) (discovery_import_age_seconds) > 150 or
          (max by (cluster, source) (max_over_time(discovery_import_age_seconds[1d]))
          unless on (cluster, source) discovery_import_age_seconds)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.source }}: the importer is cut off or gone, so its lists are stale"
      - alert: DiscoveryMirrorIncomplete
        expr: discovery_import_instances_kept + discovery_import_instances_refused > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.source }}: {{ $value }} copies may be wrong; see the mirror's log"
      - alert: DiscoveryImportIncomplete
        # In a partition the gauges are those of each side in turn.
        expr: >-
          max_over_time(discovery_import_pods_spared[2m]) +
          max_over_time(discovery_import_pods_refused[2m]) > 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.source }}: {{ $value }} pods are wrong; see the importer's log"
