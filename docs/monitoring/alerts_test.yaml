# promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 5m
tests:
  - name: one application is repaired, kcfg serve moves, and another one breaks
    interval: 5m
    input_series:
      - {series: 'kcfg_error_violations_cut{job="kcfg", pod="a"}', values: 0x48}
      - {series: 'kcfg_error_violations{job="kcfg", pod="a", application="known", owner="shop", rule="durable-writes"}', values: 1x48}
      - {series: 'kcfg_error_violations{job="kcfg", pod="a", application="repaired", owner="shop", rule="durable-writes"}', values: 1x24}
      - {series: 'kcfg_error_violations{job="kcfg", pod="a", application="orders", owner="shop", rule="durable-writes"}', values: _x25 1x23}
      # An hour without kcfg serve. "known" is restarted afterwards.
      - {series: 'kcfg_error_violations_cut{job="kcfg", pod="b"}', values: _x60 0x400}
      - {series: 'kcfg_error_violations{job="kcfg", pod="b", application="known", owner="shop", rule="durable-writes"}', values: _x60 1 stale _ 1x400}
      - {series: 'kcfg_error_violations{job="kcfg", pod="b", application="orders", owner="shop", rule="durable-writes"}', values: _x60 1x400}
      - {series: 'kcfg_error_violations{job="kcfg", pod="b", application="billing", rule="durable-writes"}', values: _x60 3x400}
    alert_rule_test:
      - {alertname: KcfgNewErrorViolation, eval_time: 2h}
      - alertname: KcfgNewErrorViolation
        eval_time: 2h20m
        exp_alerts:
          - &orders
            exp_labels: {job: kcfg, severity: warning, application: orders, owner: shop, rule: durable-writes}
            exp_annotations: {summary: orders of shop newly violates durable-writes, description: &page Open the application in the kcfg web UI to see the fix.}
      - alertname: KcfgNewErrorViolation
        eval_time: 6h
        exp_alerts:
          - *orders
          - exp_labels: {job: kcfg, severity: warning, application: billing, rule: durable-writes}
            exp_annotations: {summary: billing of an unknown owner newly violates durable-writes, description: *page}
      - {alertname: KcfgNewErrorViolation, eval_time: 30h}
      - {alertname: KcfgViolationsCut, eval_time: 6h}

  - name: the other alerts
    interval: 5m
    input_series:
      - {series: kcfg_error_violations_cut, values: 7x12}
      - {series: kcfg_last_read_timestamp_seconds, values: 0+300x6 1800x6}
      - {series: 'kcfg_overrides{user="svc", client_id="orders", key="acks", state="refused"}', values: 2x12}
      - {series: 'kcfg_overrides{user="svc", client_id="billing", key="acks", state="pending"}', values: 2 2 0x10}
      - {series: 'kcfg_overrides{user="svc", client_id="billing", key="acks", state="idle"}', values: 0 0 2x10}
    alert_rule_test:
      - {alertname: KcfgBlind, eval_time: 30m}
      - alertname: KcfgBlind
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: kcfg serve is down or cannot read its topics, description: Check that kcfg serve is running and being scraped. Its log and web UI show read errors.}
      - alertname: KcfgOverrideNotApplied
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, user: svc, client_id: orders, key: acks}
            exp_annotations:
              summary: 2 clients have not applied the change to acks for svc orders
              description: The override is pending or was refused. See the Overrides page of the kcfg web UI for details.
      - alertname: KcfgViolationsCut
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: 7 violations are omitted from alerts, description: kcfg_error_violations has reached its series limit. The kcfg web UI lists all violations.}


  - name: the kcfg serve of one of two clusters dies
    interval: 5m
    input_series:
      - {series: 'kcfg_last_read_timestamp_seconds{job="eu"}', values: 0+300x12}
      - {series: 'kcfg_last_read_timestamp_seconds{job="us"}', values: 0+300x3}
    alert_rule_test:
      - alertname: KcfgBlind
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: us}
            exp_annotations: {summary: kcfg serve is down or cannot read its topics, description: Check that kcfg serve is running and being scraped. Its log and web UI show read errors.}

  - name: the only kcfg serve dies
    interval: 5m
    input_series:
      - {series: 'kcfg_last_read_timestamp_seconds{job="eu"}', values: 0+300x3}
    alert_rule_test:
      - alertname: KcfgBlind
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: eu}
            exp_annotations: {summary: kcfg serve is down or cannot read its topics, description: Check that kcfg serve is running and being scraped. Its log and web UI show read errors.}

  - name: one team loses its overrides topic and restores it, while another runs setup
    interval: 5m
    input_series:
      - {series: 'kcfg_overrides_topic_lost{job="eu", topics_prefix="shop."}', values: 0 1 1 0}
      - {series: 'kcfg_overrides_topic_lost{job="eu"}', values: 0 0 1 0}
    alert_rule_test:
      - alertname: KcfgOverridesTopicLost
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: eu, topics_prefix: shop.}
            exp_annotations:
              summary: The topic shop._kcfg_dynamic_configs was deleted, emptied or recreated
              description: Clients lose their overrides when they restart. Run kcfg restore FILE with your last export, or kcfg apply FILE if the new topic already has overrides.
      - {alertname: KcfgOverridesTopicLost, eval_time: 15m}

  - name: one override keeps failing, and another recovers
    interval: 5m
    input_series:
      - {series: 'kcfg_overrides{user="svc", client_id="orders", key="acks", state="failing"}', values: 0 2 2 0}
      - {series: 'kcfg_overrides{user="svc", client_id="billing", key="acks", state="failing"}', values: 0 1 0 0}
      - {series: 'kcfg_overrides{user="svc", client_id="billing", key="acks", state="applied"}', values: 1x3}
    alert_rule_test:
      - {alertname: KcfgOverrideFailing, eval_time: 5m}
      - alertname: KcfgOverrideFailing
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, user: svc, client_id: orders, key: acks}
            exp_annotations:
              summary: The override of acks for svc orders is failing on 2 clients
              description: Brokers answer their produce requests with errors. Run kcfg status for the error and the next step.
      - {alertname: KcfgOverrideFailing, eval_time: 15m}

  - name: a change rolls out in one cluster and then in another, where a second override fails
    interval: 5m
    input_series:
      - {series: 'kcfg_overrides{job="eu", user="svc", client_id="billing", key="acks", state="pending"}', values: 3 3 3 0 0 0}
      - {series: 'kcfg_overrides{job="us", user="svc", client_id="billing", key="acks", state="pending"}', values: 0 0 0 3 3 3}
      - {series: 'kcfg_overrides{job="eu", user="svc", client_id="orders", key="acks", state="failing"}', values: 0x5}
      - {series: 'kcfg_overrides{job="us", user="svc", client_id="orders", key="acks", state="failing"}', values: 2x5}
    alert_rule_test:
      - {alertname: KcfgOverrideNotApplied, eval_time: 25m}
      - alertname: KcfgOverrideFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: us, user: svc, client_id: orders, key: acks}
            exp_annotations:
              summary: The override of acks for svc orders is failing on 2 clients
              description: Brokers answer their produce requests with errors. Run kcfg status for the error and the next step.

  - name: a quiet producer alternates between failing and pending until it recovers, and another is rejected once
    interval: 5m
    input_series:
      - {series: 'kcfg_overrides{user="svc", client_id="orders", key="acks", state="failing"}', values: 1 0 1 0 1 0 1 0 0}
      - {series: 'kcfg_overrides{user="svc", client_id="orders", key="acks", state="pending"}', values: 0 1 0 1 0 1 0 1 0}
      - {series: 'kcfg_overrides{user="svc", client_id="billing", key="acks", state="failing"}', values: 0 0 1 0x5}
      - {series: 'kcfg_overrides{user="svc", client_id="billing", key="acks", state="pending"}', values: 0 0 0 1 1 0x3}
    alert_rule_test:
      - {alertname: KcfgOverrideFailing, eval_time: 20m}
      - alertname: KcfgOverrideNotApplied
        eval_time: 30m
        exp_alerts: &alternating
          - exp_labels: {severity: warning, user: svc, client_id: orders, key: acks}
            exp_annotations:
              summary: 1 clients have not applied the change to acks for svc orders
              description: The override is pending or was refused. See the Overrides page of the kcfg web UI for details.
      - {alertname: KcfgOverrideNotApplied, eval_time: 35m, exp_alerts: *alternating}
      - {alertname: KcfgOverrideNotApplied, eval_time: 40m}

  - name: quiet producers are pending one after the other during a rolling deployment
    interval: 5m
    input_series:
      - {series: 'kcfg_overrides{user="svc", client_id="orders", key="acks", state="pending"}', values: 1 5 4 1 0}
      - {series: 'kcfg_overrides{user="svc", client_id="orders", key="acks", state="idle"}', values: 4 0 1 4 5}
    alert_rule_test:
      - {alertname: KcfgOverrideNotApplied, eval_time: 15m}
      - {alertname: KcfgOverrideNotApplied, eval_time: 20m}

  - name: a trial has lost clients until it ends, and the clients of another team look lost after an outage
    interval: 5m
    input_series:
      - {series: 'kcfg_lost_trials{topics_prefix="shop."}', values: 0 2 2 2 0}
      - {series: 'kcfg_lost_trials{topics_prefix=""}', values: 0 1 1 0 0}
    alert_rule_test:
      - {alertname: KcfgTrialLostClients, eval_time: 14m}
      - alertname: KcfgTrialLostClients
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, topics_prefix: shop.}
            exp_annotations:
              summary: 2 running trials have lost clients under the topics prefix shop.
              description: The Overrides page of the kcfg web UI names the hosts, and the command that ends each trial.
      - {alertname: KcfgTrialLostClients, eval_time: 20m}
