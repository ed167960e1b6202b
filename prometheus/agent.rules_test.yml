# promtool test rules prometheus/agent.rules_test.yml
rule_files: [agent.rules.yml]
tests:
  - name: short troubles, short certificates and a single manager raise no alert
    interval: 1m
    input_series:
      - { series: 'up{job="agent"}', values: "1x60 0 1x60" }
      - { series: agent_connected, values: "1x60 0 1x60" }
      - { series: agent_ready, values: "1x60 0 0 0 1x60" }
      - { series: agent_raft_voters, values: "1x120" }
      - { series: agent_raft_has_leader, values: "1x60 0 1x60" }
      - { series: agent_cluster_managers_spare, values: "0x120" }
      - { series: agent_certificate_expiry_timestamp_seconds, values: "3600+60x120" }
      - { series: agent_network_epoch_missing_nodes, values: "0x60 3 0x60" }
      - { series: 'agent_notices{tone="bad"}', values: "0x60 1 1 0x60" }
      - { series: 'agent_refused_packets_total{reason="guard-egress"}', values: "9x60 0x60" }
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[2h])
        eval_time: 2h
        exp_samples: []

  - name: each lasting trouble raises its alert
    interval: 1m
    input_series:
      - { series: 'up{job="agent",instance="host1:7444"}', values: "0x90" }
      - { series: 'agent_connected{instance="host2"}', values: "0x90" }
      - { series: 'agent_ready{instance="host2"}', values: "0x90" }
      - { series: 'agent_connected{instance="host3"}', values: "1x90" }
      - { series: 'agent_ready{instance="host3"}', values: "0x90" }
      - { series: agent_raft_voters, values: "3x90" }
      - { series: agent_raft_has_leader, values: "0x90" }
      - { series: agent_cluster_managers_spare, values: "0x90" }
      - { series: agent_certificate_expiry_timestamp_seconds, values: "86400x90" }
      - { series: agent_network_epoch_missing_nodes, values: "2x90" }
      - { series: 'agent_notices{tone="bad"}', values: "1x90" }
      - { series: 'agent_notices{tone="warn"}', values: "1x90" }
      - { series: 'agent_refused_packets_total{reason="guard-ingress"}', values: "0x60 1x30" }
      - series: 'agent_refused_packets_total{reason="guard-egress",network="vault",instance="host4:7444"}'
        values: "0x60 1x30"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - { labels: '{alertname="AgentDown"}', value: 1 }
          - { labels: '{alertname="AgentNoContact"}', value: 1 }
          - { labels: '{alertname="AgentNotReady"}', value: 1 }
          - { labels: '{alertname="AgentNoLeader"}', value: 1 }
          - { labels: '{alertname="AgentNoSpareManager"}', value: 1 }
          - { labels: '{alertname="AgentCertificateEnds"}', value: 1 }
          - { labels: '{alertname="AgentCleartextStopped"}', value: 1 }
          - { labels: '{alertname="AgentCleartextReceived"}', value: 1 }
          - { labels: '{alertname="AgentKeyMissing"}', value: 1 }
          - { labels: '{alertname="AgentFault"}', value: 1 }
          - { labels: '{alertname="AgentWarning"}', value: 1 }
    alert_rule_test:
      - alertname: AgentCleartextStopped
        eval_time: 61m
        exp_alerts:
          - exp_labels:
              severity: warning
              reason: guard-egress
              network: vault
              instance: host4:7444
            exp_annotations:
              summary: host4 blocked packets on vault that would have left in the clear
              description: Nothing was leaked. A user or another program is changing the host's IPsec policies.
              command: ssh host4 ip xfrm monitor policy

  - name: an agent behind node_exporter is down when its metrics end, unless the target is gone too
    interval: 1m
    input_series:
      - { series: 'up{job="node",instance="host1"}', values: "1x60" }
      - { series: 'agent_ready{job="node",instance="host1"}', values: "1x10 stale" }
      - { series: 'up{job="node",instance="host2"}', values: "1x10 stale" }
      - { series: 'agent_ready{job="node",instance="host2"}', values: "1x10 stale" }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - { labels: '{alertname="AgentDown",instance="host1"}', value: 1 }

  - name: each shop that is off has its own alert, and none makes a general fault
    interval: 1m
    input_series:
      - series: agent_site_nodes{site="shop3",kind="spoke",state="silent"}
        values: "1x30"
      - series: agent_site_nodes{site="shop4",kind="spoke",state="silent"}
        values: "0x10 1x20"
      - series: agent_site_nodes{site="shop5",kind="spoke",state="silent"}
        values: "0x30"
      - series: agent_notices{subject="spokes",tone="bad"}
        values: "1x30"
    promql_expr_test:
      - expr: count by (alertname, site) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="AgentSpokeDown",site="shop3"}', value: 1 }
          - { labels: '{alertname="AgentSpokeDown",site="shop4"}', value: 1 }

  - name: a degraded line alerts despite a gap and a new leader, and a brief one does not
    interval: 1m
    input_series:
      - series: agent_site_line_degraded{site="shop3",instance="host1"}
        values: "1x6 stale"
      - series: agent_site_line_degraded{site="shop3",instance="host2"}
        values: "_x8 1x10"
      - series: agent_site_line_degraded{site="shop4",instance="host2"}
        values: "0x8 1x5"
    promql_expr_test:
      - expr: count by (alertname, site) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="AgentLineDegraded",site="shop3"}', value: 1 }

  - name: a login or token alerts in its last week, and not before or after
    interval: 1m
    input_series:
      - series: agent_operator_expiry_timestamp_seconds{operator="prometheus",instance="host1"}
        values: "86400x90"
      - series: agent_operator_expiry_timestamp_seconds{operator="alice",instance="host1"}
        values: "864000x90"
      - series: agent_token_expiry_timestamp_seconds{token="image",instance="host1"}
        values: "86400x40 stale"
      - series: agent_token_expiry_timestamp_seconds{token="image",instance="host2"}
        values: "_x41 86400x49"
      - series: agent_token_expiry_timestamp_seconds{token="expired",instance="host1"}
        values: "60x90"
    promql_expr_test:
      - expr: count by (alertname, operator, token) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - { labels: '{alertname="AgentLoginEnds",operator="prometheus"}', value: 1 }
          - { labels: '{alertname="AgentTokenEnds",token="image"}', value: 1 }

  - name: a revoked token alerts until it is removed, also under a new leader
    interval: 1m
    input_series:
      - series: agent_token_revoked{token="group",instance="host1"}
        values: "1x3 stale"
      - series: agent_token_revoked{token="group",instance="host2"}
        values: "_x4 1x5 stale"
    promql_expr_test:
      - expr: count by (alertname, token) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="AgentTokenRevoked",token="group"}', value: 1 }
      - expr: ALERTS{alertname="AgentTokenRevoked"}
        eval_time: 12m
        exp_samples: []
