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
          description: "Its agent was not heard for 2 minutes. If the host runs, its packets go on, but changes do not reach it."
          command: "ssh {{ $labels.instance | stripPort }} agent status"
      - alert: AgentNoContact
        expr: agent_connected == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance | stripPort }} has no contact to the leader"
          description: "Changes do not reach this host. New workloads and new keys wait until contact returns."
      - alert: AgentNotReady
        expr: agent_ready == 0 and agent_connected == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance | stripPort }} is not ready"
          description: "Its workloads may not reach all their peers. After a change, this passes within seconds."
          command: "ssh {{ $labels.instance | stripPort }} agent status"
      - alert: AgentNoLeader
        expr: agent_raft_voters and agent_raft_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No leader is known"
          description: "Nothing can be changed, but packets go on. More than half of the {{ $value }} managers with a vote must run and reach each other. With autolock, they must also be unlocked."
      - alert: AgentNoSpareManager
        expr: agent_cluster_managers_spare == 0 and agent_raft_voters > 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "No manager may fail now"
          description: "If one more manager fails, nothing can be changed until it is back. Keep three or five managers running."
      - alert: AgentCertificateEnds
        expr: agent_certificate_expiry_timestamp_seconds - time() < 604800 and changes(agent_certificate_expiry_timestamp_seconds[604800s]) == 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The certificate of {{ $labels.instance | stripPort }} ends in {{ $value | humanizeDuration }}"
          description: "The host renews it by itself when it reaches the leader."
          command: "ssh {{ $labels.instance | stripPort }} agent status"
      - alert: AgentCleartextStopped
        expr: increase(agent_refused_packets_total{reason="guard-egress"}[1h]) > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance | stripPort }} has stopped packets of {{ $labels.network }} that would have left in the clear"
          description: "No such packet has left. A person or a different program changes the IPsec policies there."
          command: "ssh {{ $labels.instance | stripPort }} ip xfrm monitor policy"
      - alert: AgentCleartextReceived
        expr: increase(agent_refused_packets_total{reason="guard-ingress"}[1h]) > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance | stripPort }} has dropped packets for {{ $labels.network }} that came in the clear"
          description: "No workload has got them. They are forged, or a host does not encrypt."
          command: "agent network check {{ $labels.network }}"
      - alert: AgentKeyMissing
        expr: agent_network_epoch_missing_nodes > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The newest key of {{ $labels.network }} has not reached {{ $value }} of its hosts"
          description: "Packets go on with the key before it, for a day at most."
          command: "agent network inspect {{ $labels.network }}"
      - alert: AgentSpokeDown
        expr: agent_site_nodes{kind="spoke",state="silent"} > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Hosts of the spoke {{ $labels.site }} are unreachable: {{ $value }}"
          description: "If they run, their packets go on, but changes do not reach them."
          command: "agent site inspect {{ $labels.site }}"
      - alert: AgentFault
        expr: agent_notices{tone="bad",subject!="spokes"} > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance | stripPort }} has found something that needs a look: {{ $labels.subject }}"
          description: "The command says what it is, and what to do."
          command: "ssh {{ $labels.instance | stripPort }} agent doctor"
      - alert: AgentWarning
        expr: agent_notices{tone="warn",subject!="spokes"} > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance | stripPort }} has found something that needs a look: {{ $labels.subject }}"
          description: "The command says what it is, and what to do."
          command: "ssh {{ $labels.instance | stripPort }} agent doctor"
