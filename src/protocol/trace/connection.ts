/** What has become of the connection, and whether the server takes what arrives. */
import type { TracedConnection, TraceStep } from "../../model/mod.ts";
import { findCause } from "./cause.ts";
import { bad, ok, type TraceFinding, unknown, warn } from "./finding.ts";
import { judgeLoss } from "./losses.ts";
import { serviceWords, type TracePlan, whereIs } from "./plan.ts";
import { legsOf, type Observations, type Sights, whyUntried } from "./way.ts";

/** What `connect(2)` says without a free port, for TCP and for UDP. */
const NO_PORT = ["EADDRNOTAVAIL", "EAGAIN"];

/** Whether waiting would show no more. */
export function hasEnded({ stage, error }: TracedConnection): boolean {
  return error !== null || stage === "served" || stage === "unsent";
}

/** Whether the server's kernel has completed the handshake. */
export function isConnected({ sender }: Sights): boolean {
  const stage = sender.detail?.connection?.stage;
  return stage === "acknowledged" || stage === "served";
}

/** For a probe that has come through. Null: there is nothing to say. */
export function judgeConnection(
  plan: TracePlan,
  seen: Observations,
): TraceStep | TraceFinding | null {
  const { from, service: { protocol } } = plan;
  const connection = seen.sender.detail?.connection ?? null;
  if (connection?.stage === "unsent" && NO_PORT.includes(connection.error ?? "")) {
    return noFreePort(plan);
  }
  if (protocol !== "tcp") return protocol === "udp" ? judgeDatagramQueue(plan, seen) : null;
  if (connection === null || connection.stage === "unsent") {
    const why = whyUntried(plan, seen) ?? `connecting failed with ${connection?.error}`;
    return unknown("connect", `only the first two packets of the handshake were tried: ${why}`);
  }
  if (!isConnected(seen)) return broken(plan, seen, connection);
  const whole = `full handshake from ${from.label}`;
  if (seen.sender.detail?.client?.isTurnedAway) {
    return warn(
      "connect",
      `${whole}, but the server closed the connection immediately: check its log to see ` +
        "whether it rejects this client",
    );
  }
  if (connection.stage === "served") {
    return ok(connection, "connect", `${whole}, and the server accepted the connection`);
  }
  if (connection.error !== null) {
    return warn("connect", `${whole}, but the connection was then reset`);
  }
  const queued = seen.receiver.detail?.queued ?? null;
  if (queued === null) {
    return unknown("connect", `${whole}; could not see whether a program accepted the connection`);
  }
  return queued === 0
    ? ok(connection, "connect", whole)
    : idleServer(plan, `has not accepted the connection: ${queued} in its queue`);
}

function noFreePort({ from, to }: TracePlan): TraceFinding {
  return {
    cause: "route",
    step: bad("connect", `${from.label} has no free port`),
    summary: `A probe reaches ${to.label}, but a client cannot: ${from.label} has run out of ` +
      "ephemeral ports.",
    remedy: { where: whereIs(from), command: "ss -s; sysctl net.ipv4.ip_local_port_range" },
  };
}

function idleServer(plan: TracePlan, what: string): TraceFinding {
  const where = whereIs(plan.to);
  return {
    cause: "listener",
    step: bad("listener", `the server ${what}`),
    summary: `Packets arrive ${where}, but the server on ${serviceWords(plan)} is not reading ` +
      "them. It may be paused, stuck or overloaded.",
    remedy: { where, command: `ss -ln${plan.service.protocol === "tcp" ? "t" : "u"}p` },
  };
}

function judgeDatagramQueue(plan: TracePlan, seen: Observations): TraceFinding | null {
  const queued = seen.receiver.detail?.queued ?? 0;
  if (queued === 0 || !seen.hasStandingQueue) return null;
  return idleServer(plan, `is not draining its queue: ${queued} bytes pending`);
}

function broken(
  plan: TracePlan,
  seen: Observations,
  { stage, error }: TracedConnection,
): TraceStep | TraceFinding {
  const { from, to } = plan;
  const isReset = error === "ECONNRESET" || error === "EPIPE";
  const isOpened = stage === "established" || isReset;
  const { there, back } = legsOf(plan, seen, isOpened ? "fin" : "syn");
  const leg = back.last === null ? there : back;
  const last = leg.last?.hasArrived ? null : leg.last;
  if (isReset && last?.sighting.hasPassed !== false) {
    return {
      cause: "refused",
      step: unknown("connect", "the connection was reset after the handshake"),
      summary: `${to.label} responds, but the connection is reset immediately. Either the server ` +
        "resets clients that send nothing, or a firewall does.",
      isUncertain: true,
    };
  }
  const found = isOpened ? last && judgeLoss(leg, last) : there.last && findCause(there, back);
  const lead = isOpened
    ? "The first two packets of a connection pass, but later ones do not."
    : `A probe passes, but a real connection from ${from.label} does not.`;
  if (found !== null && found.cause !== "unseen") {
    return { ...found, summary: `${lead} ${found.summary}` };
  }
  return {
    cause: found?.cause ?? "lost",
    step: bad(
      "connect",
      error === null ? "the handshake does not complete" : `it fails with ${error}`,
    ),
    summary: `${lead} The trace could not determine why.`,
    remedy: found?.remedy,
  };
}
