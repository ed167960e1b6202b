import { ACCESS_WARNING_MS } from "./expiry/access_notices.ts";
import { CERTIFICATE_WARNING_MS } from "./cluster_notices.ts";
import type { Notice } from "./notice.ts";
import * as say from "./wording.ts";

/** An alerting rule of Prometheus. */
export interface Alert {
  /** `AgentDown`. */
  readonly name: string;
  /** In PromQL. */
  readonly condition: string;
  /** How long the condition must hold: `5m`. */
  readonly patience: string;
  /** Its words, with templates of Prometheus in the place of names. */
  readonly notice: Notice;
}

/** The target without its port. */
const HOST = "{{ $labels.instance | stripPort }}";
const NETWORK = "{{ $labels.network }}";
const SUBJECT = "{{ $labels.subject }}";

/** The alerts for the agent's metrics. */
export function alerts(): readonly Alert[] {
  const expiry = "agent_certificate_expiry_timestamp_seconds";
  const seconds = CERTIFICATE_WARNING_MS / 1000;
  const dropped = (side: string) =>
    `increase(agent_refused_packets_total{reason="guard-${side}"}[1h]) > 0`;
  // The series moves with the leader.
  const endsSoon = (what: string) =>
    `max without (instance) (agent_${what}_expiry_timestamp_seconds) - time() > 0 < ${
      ACCESS_WARNING_MS / 1000
    }`;
  const timeLeft = "{{ $value | humanizeDuration }}";
  // node_exporter stays up when the agent is down or locked.
  const ended =
    "up == 1 and on (job, instance) (last_over_time(agent_ready[1d]) unless agent_ready)";
  const table: readonly (readonly [string, string, string, Notice])[] = [
    ["Down", `up{job="agent"} == 0 or (${ended})`, "2m", say.silentHost(HOST, "2 minutes")],
    ["NoContact", "agent_connected == 0", "2m", say.noContact(HOST, null)],
    ["NotReady", "agent_ready == 0 and agent_connected == 1", "5m", say.notApplied(HOST)],
    [
      "NoLeader",
      "agent_raft_voters and agent_raft_has_leader == 0",
      "1m",
      say.noLeader("{{ $value }}"),
    ],
    [
      "NoSpareManager",
      "agent_cluster_managers_spare == 0 and agent_raft_voters > 1",
      "15m",
      say.noSpareManager(),
    ],
    [
      "CertificateEnds",
      // A certificate with a short life is always near its end, but it changes.
      `${expiry} - time() < ${seconds} and changes(${expiry}[${seconds}s]) == 0`,
      "1h",
      say.certificateEnds(HOST, timeLeft),
    ],
    ["LoginEnds", endsSoon("operator"), "1h", say.loginEnds("{{ $labels.operator }}", timeLeft)],
    ["TokenEnds", endsSoon("token"), "1h", say.tokenEnds("{{ $labels.token }}", timeLeft)],
    [
      "TokenRevoked",
      "max without (instance) (agent_token_revoked) == 1",
      "5m",
      say.tokenRevoked("{{ $labels.token }}"),
    ],
    ["CleartextStopped", dropped("egress"), "0s", say.cleartextStopped(HOST, NETWORK)],
    ["CleartextReceived", dropped("ingress"), "0s", say.cleartextReceived(HOST, NETWORK)],
    [
      "KeyMissing",
      "agent_network_epoch_missing_nodes > 0",
      "10m",
      say.keyMissing(NETWORK, "{{ $value }} of its hosts"),
    ],
    [
      "SpokeDown",
      'agent_site_nodes{kind="spoke",state="silent"} > 0',
      "5m",
      say.spokeDown("{{ $labels.site }}", "{{ $value }}"),
    ],
    [
      "LineDegraded",
      // The series has gaps while a bad line is down, and moves with the leader.
      "max without (instance) (last_over_time(agent_site_line_degraded[2m])) == 1",
      "10m",
      say.lineDegraded("{{ $labels.site }}"),
    ],
    [
      "Fault",
      'agent_notices{tone="bad",subject!="spokes"} > 0',
      "5m",
      say.seeDoctor("bad", HOST, SUBJECT),
    ],
    [
      "Warning",
      'agent_notices{tone="warn",subject!="spokes"} > 0',
      "1h",
      say.seeDoctor("warn", HOST, SUBJECT),
    ],
  ];
  return table.map(([name, condition, patience, notice]) => (
    { name: `Agent${name}`, condition, patience, notice }
  ));
}
