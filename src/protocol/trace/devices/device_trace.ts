/**
 * Traces from and to laptops and phones. A device runs no agent, so no probe is sent: its expiry, its file, the rules
 * and its last handshake are all that can be judged. The result is therefore never "reached".
 */
import { Cidr, IpAddress, plainDuration, plainTime, quote } from "../../../base/mod.ts";
import type { Trace, TraceRequest, TraceStep } from "../../../model/mod.ts";
import {
  DEVICES,
  findServicePort,
  formatTraceCommand,
  isCutOffByOldHost,
  oldHostAdvice,
} from "../../mod.ts";
import { addressIn, type End, findEnds } from "../ends.ts";
import { bad, endedBy, ok, onManager, type TraceFinding, unknown, warn } from "../finding.ts";
import { obstacleOf, type ProbeEnd, serviceOf, withAddress, wrongName } from "../plan.ts";
import { followRecord } from "../records/follow_record.ts";
import { judgeRules, type RuledConnection } from "../rules.ts";
import type { TracedDevice, TraceNetwork, TraceWorld } from "../world.ts";

/** Maximum age of a live session's handshake: WireGuard's Reject-After-Time. Keepalives renew the session sooner. */
const SESSION_MS = 180_000;

/** Null if neither end is a device. */
export async function traceDevice(request: TraceRequest, world: TraceWorld): Promise<Trace | null> {
  if (isDevice(request.to, world)) {
    return endedBy([], {
      cause: "guard",
      step: bad("device", `${request.to} accepts no connections`),
      summary: "Devices only open connections. Nothing can connect to one, whatever the rules say.",
    });
  }
  if (!isDevice(request.from, world)) return null;
  const source = await findSource(request, world);
  if ("cause" in source) return endedBy([], source);
  const steps: TraceStep[] = [];
  for (const result of checks(request, source, world)) {
    if ("cause" in result) return endedBy(steps, result);
    steps.push(result);
  }
  return endedBy(steps, {
    cause: "unseen",
    step: unknown("probe", "not sent from a device"),
    summary: `${source.device.name} is allowed to connect to ${request.to}. The path, the ` +
      "target's firewall and its listener were not tested.",
    isUncertain: true,
  });
}

function isDevice(text: string, world: TraceWorld): boolean {
  if (addressIn(text) === null) return /^device:/i.test(text);
  const ends = findEnds(text, world);
  return !("cause" in ends) &&
    ends.some(({ kind, endpoint }) => kind === "routed" && endpoint?.name === DEVICES.endpointName);
}

type Source = TracedDevice & { readonly network: TraceNetwork };

async function findSource(
  request: TraceRequest,
  { networks, findDevice }: TraceWorld,
): Promise<Source | TraceFinding> {
  if (findDevice === undefined) {
    return {
      cause: "unseen",
      step: unknown("device", "only the leader knows the devices"),
      summary: "Run the trace on a manager that can reach the leader.",
      remedy: onManager(formatTraceCommand(request.from, request.to, serviceOf(request))),
      isUncertain: true,
    };
  }
  const text = request.from.toLowerCase().replace(/^device:/, "");
  const named = addressIn(text) ? undefined : networks.find((one) => text.endsWith(`.${one.name}`));
  const name = named === undefined ? text : text.slice(0, -named.name.length - 1);
  const found = await Promise.all((named ? [named] : networks).map(async (network) => {
    const device = await findDevice(network.id, name);
    return device === undefined ? [] : [{ ...device, network }];
  }));
  const [first, second] = found.flat();
  if (first === undefined) {
    return {
      ...wrongName(`No device has the name or address ${quote(name)}`),
      remedy: onManager(`agent device ls ${named?.name ?? "NETWORK"}`),
    };
  }
  return second === undefined ? first : wrongName(
    `Several networks have a device ${name}. Choose one, such as device:${name}.${first.network.name}`,
  );
}

/** The first finding ends the trace. The handshake comes last, so that access can be checked before a device connects. */
function* checks(
  request: TraceRequest,
  source: Source,
  world: TraceWorld,
): Iterable<TraceStep | TraceFinding> {
  const { network, device: { name, ip, group } } = source;
  const address = IpAddress.parse(ip);
  const from: ProbeEnd = {
    kind: "routed",
    selectors: [name, group, "any"].map((one) => `device:${one}`),
    label: `device:${name}`,
    network,
    address,
  };
  yield ok(network, "name", `${name} is ${ip} on ${network.name}, a device in the group ${group}`);
  yield judgeAccess(source);

  const followed = followRecord(request, [from], world);
  if (followed !== null) yield followed.step;
  const targets = findEnds(followed?.to ?? request.to, { ...world, networks: [network] }, [from]);
  if ("cause" in targets) return yield targets;
  const isIpv6 = request.ipv6 || addressIn(request.to)?.family === 6;
  if (isIpv6 || targets.length === 0) {
    const text = isIpv6 ? "the tunnel has no IPv6" : `${request.to} is not on ${network.name}`;
    const summary = "A device can reach only the IPv4 subnets and routes of its own network.";
    return yield { cause: "network", step: bad("network", text), summary };
  }
  yield judgeFile(source, targets.flatMap((to) => withAddress(to, 4) ?? []));

  const connections = targets.flatMap((to) => connectionsTo(to, from, request, world));
  if (connections.length === 0) {
    yield {
      cause: "listener",
      step: bad("service", `${request.to} has no backend for this port`),
      summary: "The service does not have this port, or none of its replicas is ready.",
      remedy: onManager(`agent service ls ${network.name}`),
    };
  }
  const denies = world.rulesOf(network.id)?.defaultAction === "deny";
  const verdicts = new Map<string, TraceStep>();
  for (const connection of connections) {
    const { step, refusal } = judgeRules(connection);
    const obstacle = obstacleOf(connection) ?? (denies ? refusal : null);
    if (obstacle !== null) yield obstacle;
    verdicts.set(step.text, step);
  }
  yield* verdicts.values();
  yield judgeHandshake(source);
}

/** The rules judge a service by its replicas and their port. */
function connectionsTo(
  target: End,
  from: ProbeEnd,
  request: TraceRequest,
  world: TraceWorld,
): RuledConnection[] {
  const asked = serviceOf(request);
  const { virtual, network } = target;
  const port = virtual && findServicePort(virtual.terms.ports, asked);
  if (virtual !== undefined && port === undefined && asked.protocol !== "icmp") return [];
  const service = { ...asked, port: port?.targetPort ?? asked.port };
  return (virtual?.backends ?? [target]).flatMap((end) => withAddress(end, 4) ?? [])
    .map((to) => ({ world, network, from, to, service }));
}

function judgeAccess({ network, device, access, nowMs }: Source): TraceStep | TraceFinding {
  const { name, state, expiresAt, grantedUntil = expiresAt, ended } = device;
  if (access.hostname === null) {
    return {
      cause: "route",
      step: bad("device", `${network.name} has no device host`),
      summary: "The device host was removed, so no device can connect.",
      remedy: onManager(`agent device enable ${network.name} --node HOST`),
    };
  }
  if (state === "active" && isCutOffByOldHost(access, device)) {
    return {
      cause: "key",
      step: bad("device", `${access.hostname} is too old for its pre-shared key`),
      summary: oldHostAdvice(access.hostname),
    };
  }
  if (state === "active") {
    return ok(network, "device", `valid until ${plainTime(Date.parse(expiresAt))}`);
  }
  const hasExpired = ended?.reason === "expired" || Date.parse(grantedUntil) <= nowMs ||
    (state === "expired" && ended === undefined);
  const text = hasExpired
    ? "has expired"
    : ended?.reason === "recovered"
    ? "was suspended by a restore or recovery"
    : `is blocked on ${access.hostname}`;
  return {
    cause: "key",
    step: bad("device", text),
    summary: `The device ${name} ${text}. If you still trust it, renew it.`,
    remedy: onManager(
      `agent device renew ${network.name} ${name}${hasExpired ? "" : " --keep-expiry"}`,
    ),
  };
}

function judgeFile(
  { network, device: { name, stale, allowedIps } }: Source,
  targets: readonly ProbeEnd[],
): TraceStep | TraceFinding {
  const outdated = (cause: TraceFinding["cause"], text: string): TraceFinding => ({
    cause,
    step: bad("file", text),
    summary: `The file issued to ${name} ${text}. Issue and import a new one.`,
    remedy: onManager(`agent device renew ${network.name} ${name} --new-key --keep-expiry`),
  });
  if (stale.includes("key")) return outdated("key", "has an old key for the device host");
  const prefixes = allowedIps.map((prefix) => Cidr.parse(prefix));
  const missed = targets.find(({ address }) => !prefixes.some((one) => one.contains(address)));
  if (missed) return outdated("route", `does not send ${missed.address} into the tunnel`);
  // The old address may still work, which the handshake shows.
  return stale.includes("endpoint")
    ? warn("file", "has an old address or port for the device host")
    : ok(network, "file", "its AllowedIPs include the target");
}

function judgeHandshake({ network, device, access, nowMs }: Source): TraceStep | TraceFinding {
  const { hostname, publicHost, port } = access;
  if (device.status === null) return unknown("tunnel", `${hostname} did not report its state`);
  const { lastHandshakeAt, receivedBytes } = device.status;
  const key = device.hasPresharedKey
    ? "has the PresharedKey line of the file that was issued last"
    : "has no PresharedKey line";
  // WireGuard counts the first message of a handshake, and mixes the pre-shared key only into the second.
  if (lastHandshakeAt === null && receivedBytes > 0) {
    return {
      cause: "key",
      step: bad("tunnel", `${hostname} has answered its handshakes, but none was completed`),
      summary: `${device.name} reaches ${hostname}, but probably has a different pre-shared key. ` +
        `Check that the device ${key}, and that UDP replies from ${publicHost} reach it.`,
    };
  }
  const changed = lastHandshakeAt === null
    ? ""
    : ` If its settings were changed, also check that it ${key}.`;
  const ageMs = lastHandshakeAt === null ? null : nowMs - Date.parse(lastHandshakeAt);
  const text = ageMs === null
    ? `no handshake with ${hostname}`
    : `last handshake with ${hostname} ${plainDuration(ageMs)} ago`;
  return ageMs !== null && ageMs <= SESSION_MS ? ok(network, "tunnel", text) : {
    cause: "underlay",
    step: bad("tunnel", text),
    summary: `${device.name} is not connected. Switch its tunnel off and on, and check that UDP ` +
      `port ${port} of ${publicHost} reaches ${hostname}.${changed}`,
  };
}
