# Alerts for Prometheus about what kcfg serve sees.
groups:
  - name: kcfg
    rules:
      - alert: KcfgNewErrorViolation
        # It is there now, and was not for more than half an hour of the last day while kcfg serve
        # looked. Only the job counts of the target's labels: give each cluster its own.
        expr: |
          max by (job, application, owner, rule) (kcfg_error_violations)
          and
          count_over_time(max by (job, application, owner, rule) (kcfg_error_violations)[1d:5m]) + 6
            < on (job) group_left count_over_time(max by (job) (kcfg_error_violations_cut)[1d:5m])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.application "An application" }} of {{ or $labels.owner "an unknown owner" }} newly violates {{ $labels.rule }}'
          description: Its page in kcfg serve has the line to change.

      - alert: KcfgViolationsCut
        expr: max by (job) (kcfg_error_violations_cut) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} violations cannot raise an alert'
          description: The metric is full. The pages of kcfg serve have all of them.

      - alert: KcfgOverrideNotApplied
        # Longer than two intervals of kcfg setup. Idle and silent clients have their own states
        # and do not fire this alert. A removed override is pending while clients still use it.
        expr: sum by (user, client_id, key) (kcfg_overrides{state=~"refused|pending"}) > 0
        for: 12m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} clients do not use the override of {{ $labels.key }} for {{ $labels.user }} {{ $labels.client_id }}'
          description: The overview of kcfg serve has the reason, and the command that works instead.

      - alert: KcfgOverridesTopicLost
        # The delay covers the moment in which kcfg setup has created the topic but not its header.
        expr: max by (job, topics_prefix) (kcfg_overrides_topic_lost) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The topic {{ $labels.topics_prefix }}_kcfg_dynamic_configs was deleted, emptied or recreated'
          description: Clients lose their overrides when they restart. Run kcfg restore FILE with your last export.

      - alert: KcfgBlind
        expr: |
          time() - kcfg_last_read_timestamp_seconds > 300
          or (max by (job) (max_over_time(kcfg_last_read_timestamp_seconds[1d])) unless on (job) kcfg_last_read_timestamp_seconds)
          or absent(kcfg_last_read_timestamp_seconds)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: kcfg serve cannot read its topics
          description: Its pages and its log say why.
