# Made from src/health/alerts.ts: deno run scripts/documents/alert_rules.ts >prometheus/agent.rules.yml
groups:
  - name: agent
    rules:
      - alert: AgentDown
        expr: up{job="agent"} == 0 or (up == 1 and on (job, instance) (last_over_time(agent_ready[1d]) unless agent_ready))
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance | stripPort }} is unreachable"
          description: "Its agent has not been seen for 2 minutes, so it receives no updates. Encrypted traffic with the rest of the cluster ends when the keys expire, by default 24 to 36 hours after the last contact."
          command: "ssh {{ $labels.instance | stripPort }} agent status"
      - alert: AgentNoContact
        expr: agent_connected == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance | stripPort }} cannot reach the leader"
          description: "This host receives no updates. New workloads and new keys must wait until it reconnects."
      - alert: AgentNotReady
        expr: agent_ready == 0 and agent_connected == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance | stripPort }} is not ready"
          description: "Workloads on the host may be unable to reach some peers. This is normal for a few seconds after a change."
          command: "ssh {{ $labels.instance | stripPort }} agent status"
      - alert: AgentNoLeader
        expr: agent_raft_voters and agent_raft_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No leader is known"
          description: "Traffic is unaffected, but nothing can be changed. More than half of the {{ $value }} voting managers must be running and able to reach each other. With autolock, they must also be unlocked."
      - alert: AgentNoSpareManager
        expr: agent_cluster_managers_spare == 0 and agent_raft_voters > 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The cluster cannot afford to lose a manager"
          description: "If one more manager fails, nothing can be changed until it is back. Keep three or five managers running."
      - alert: AgentCertificateEnds
        expr: agent_certificate_expiry_timestamp_seconds - time() < 604800 and changes(agent_certificate_expiry_timestamp_seconds[604800s]) == 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The certificate of {{ $labels.instance | stripPort }} expires in {{ $value | humanizeDuration }}"
          description: "The host renews the certificate automatically when it reaches the leader."
          command: "ssh {{ $labels.instance | stripPort }} agent status"
      - alert: AgentLoginEnds
        expr: max without (instance) (agent_operator_expiry_timestamp_seconds) - time() > 0 < 604800
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Access for the operator {{ $labels.operator }} expires in {{ $value | humanizeDuration }}"
          description: "The login and the operator's join tokens will stop working. Extend the access as root on a manager, or remove the operator if it is no longer needed."
          command: "agent operator extend {{ $labels.operator }}"
      - alert: AgentTokenEnds
        expr: max without (instance) (agent_token_expiry_timestamp_seconds) - time() > 0 < 604800
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The join token {{ $labels.token }} expires in {{ $value | humanizeDuration }}"
          description: "New hosts will be unable to join with it. Extend the token as root on a manager, or remove it if it is no longer needed."
          command: "agent token extend {{ $labels.token }}"
      - alert: AgentTokenRevoked
        expr: max without (instance) (agent_token_revoked) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The join token {{ $labels.token }} was revoked when the root CA was replaced"
          description: "New hosts cannot join with it. Put a new token into the images or scaling groups that use it, then remove this one."
          command: "agent token rm {{ $labels.token }}"
      - alert: AgentCleartextStopped
        expr: increase(agent_refused_packets_total{reason="guard-egress"}[1h]) > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance | stripPort }} blocked packets on {{ $labels.network }} that would have left in the clear"
          description: "Nothing was leaked. A user or another program is changing the host's IPsec policies."
          command: "ssh {{ $labels.instance | stripPort }} ip xfrm monitor policy"
      - alert: AgentCleartextReceived
        expr: increase(agent_refused_packets_total{reason="guard-ingress"}[1h]) > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance | stripPort }} dropped packets for {{ $labels.network }} that arrived in the clear"
          description: "No workload received these packets. Either they are forged, or a host is not encrypting."
          command: "agent network check {{ $labels.network }}"
      - alert: AgentKeyMissing
        expr: agent_network_epoch_missing_nodes > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The newest key for {{ $labels.network }} has not reached {{ $value }} of its hosts"
          description: "Traffic continues with the previous key for up to a day."
          command: "agent network inspect {{ $labels.network }}"
      - alert: AgentSpokeDown
        expr: agent_site_nodes{kind="spoke",state="silent"} > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Hosts in spoke {{ $labels.site }} are unreachable: {{ $value }}"
          description: "They receive no updates. Encrypted traffic with the rest of the cluster ends when the keys expire, by default 24 to 36 hours after the last contact."
          command: "agent site inspect {{ $labels.site }}"
      - alert: AgentLineDegraded
        expr: max without (instance) (last_over_time(agent_site_line_degraded[2m])) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The line of site {{ $labels.site }} is lossy or congested"
          description: "Connections are slower, and calls may break up. Check the site's router and provider."
          command: "agent site inspect {{ $labels.site }}"
      - alert: AgentFault
        expr: agent_notices{tone="bad",subject!="spokes"} > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance | stripPort }} has a problem that needs attention: {{ $labels.subject }}"
          description: "Run the command for details and a suggested fix."
          command: "ssh {{ $labels.instance | stripPort }} agent doctor"
      - alert: AgentWarning
        expr: agent_notices{tone="warn",subject!="spokes"} > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance | stripPort }} has a problem that needs attention: {{ $labels.subject }}"
          description: "Run the command for details and a suggested fix."
          command: "ssh {{ $labels.instance | stripPort }} agent doctor"
