/** Notices about laptops and phones. A missing module or a taken port is a fault that the device host reports itself. */
import { plainDuration } from "../base/mod.ts";
import { isCutOffByOldHost, oldHostAdvice, presharedKeyObstacle } from "../protocol/mod.ts";
import type { DeviceAccessView, DeviceView } from "../protocol/schema/mod.ts";
import type { CheckupNote, Notice, Observation } from "./notice.ts";
import { listed } from "./wording.ts";

/** Maximum time before and after its expiry during which a device is reported. */
const EXPIRY_WARNING_MS = 7 * 86_400_000;
/** Maximum share of a device's age at expiry for that time, so that a pass for one day is not reported from the start. */
const EXPIRY_WARNING_SHARE = 0.1;

/** For each network: one notice about its device host, and one for each problem that some of its devices share. */
export function* deviceNotices(observation: Observation): Iterable<Notice> {
  for (const { access, items } of observation.devices ?? []) {
    yield* deviceHostNotices(access, observation);
    yield* oldHostNotices(access, items);
    yield* blockNotices(access, items, observation);
    // These notices advise a renewal, which would lift a block.
    const unblocked = items.filter(({ ended }) => ended?.reason !== "blocked");
    yield* expiryNotices(access, unblocked, observation.nowMs);
    yield* staleFileNotices(access, items);
  }
}

/** The line of `agent doctor` when there is no notice. */
export function deviceSummary({ devices = [] }: Observation): string {
  const all = devices.flatMap(({ items }) => items);
  return `${all.filter(({ state }) => state !== "expired").length} of ${all.length} unexpired`;
}

/** For each network, the devices without a pre-shared key. It omits those that decline one, and those without access, which a renewal would restore. */
export function* deviceNotes({ devices = [] }: Observation): Iterable<CheckupNote> {
  for (const { access, items } of devices) {
    const lacking = items.filter(({ state, hasPresharedKey, declinesPresharedKey }) =>
      state === "active" && !hasPresharedKey && !declinesPresharedKey
    );
    if (lacking.length === 0) continue;
    const obstacle = presharedKeyObstacle(access);
    const remedy = obstacle === null
      ? "Issue"
      : `Upgrade ${obstacle} to 0.9.0 or later, then issue`;
    const verb = lacking.length === 1 ? "has" : "have";
    yield {
      subject: "devices",
      title: `${namesOf(lacking)} ${verb} no pre-shared key for ${access.networkName}`,
      text: "A future quantum computer could decrypt recordings of that traffic. " +
        `${remedy} a new file for each device, and import it there. If a device generates its own ` +
        "key, use `--public-key KEY --preshared-key` instead of `--new-key`.",
      command: `${renewCommand(access.networkName, lacking)} --new-key --keep-expiry`,
    };
  }
}

function* deviceHostNotices(
  { networkId, networkName, nodeId, range }: DeviceAccessView,
  { nodes = [], routes = [] }: Observation,
): Iterable<Notice> {
  const move = `agent device enable ${networkName} --node HOST`;
  if (nodeId === null) {
    return yield {
      subject: "devices",
      tone: "bad",
      title: `${networkName} has no device host`,
      text: "Its node was removed, so no device can connect. Choose another host, and add " +
        "--new-key if the old one is no longer trusted.",
      command: move,
    };
  }
  const node = nodes.find(({ id }) => id === nodeId);
  if (node === undefined) return;
  if (!node.alive) {
    return yield {
      subject: "devices",
      tone: "warn",
      title: `The device host of ${networkName}, ${node.hostname}, is unreachable`,
      text: "If it is still running, devices keep their access, even those that you remove now: " +
        "use `agent device block` there. If it is down, move the tunnel to another host.",
      command: move,
    };
  }
  const route = routes.find((one) => one.networkId === networkId && one.prefix === range);
  if (route === undefined || route.state === "open") return;
  yield {
    subject: "devices",
    tone: "bad",
    title: `The device tunnel of ${networkName} is down`,
    text: `No device can connect. Fix the problems reported for ${node.hostname}, or move the ` +
      "tunnel to another host.",
    command: move,
  };
}

function* oldHostNotices(
  access: DeviceAccessView,
  devices: readonly DeviceView[],
): Iterable<Notice> {
  const cutOff = devices.filter((one) => one.state === "active" && isCutOffByOldHost(access, one));
  if (cutOff.length === 0) return;
  yield {
    subject: "devices",
    tone: "bad",
    title: `${namesOf(cutOff)} cannot connect to ${access.networkName}`,
    text: `${oldHostAdvice(access.hostname)} Otherwise, issue new files without that key.`,
    command: `${renewCommand(access.networkName, cutOff)} --new-key --keep-expiry`,
  };
}

/** The stored blocks that the device host does not report itself, for instance because it has replaced another. */
function* blockNotices(
  { networkName, nodeId }: DeviceAccessView,
  devices: readonly DeviceView[],
  { nodes = [] }: Observation,
): Iterable<Notice> {
  const faults = nodes.find(({ id, alive }) => id === nodeId && alive)?.hostFaults ?? [];
  const blocked = devices.filter(({ name, ended }) =>
    ended?.reason === "blocked" &&
    !faults.some(({ code, subject, arguments: { network } }) =>
      code === "device-blocked" && subject === name && network === networkName
    )
  );
  if (blocked.length === 0) return;
  yield {
    subject: "devices",
    tone: "warn",
    title: `Access to ${networkName} is blocked for ${namesOf(blocked)}`,
    text: "Remove each device, or renew it with --keep-expiry to restore its access.",
    command: `agent device rm ${networkName} ${blocked.length === 1 ? namesOf(blocked) : "DEVICE"}`,
  };
}

function* expiryNotices(
  { networkName }: DeviceAccessView,
  devices: readonly DeviceView[],
  nowMs: number,
): Iterable<Notice> {
  const groups = Object.groupBy(devices, ({ createdAt, expiresAt }) => {
    const expiresAtMs = Date.parse(expiresAt);
    if (expiresAtMs === 0) return "restored";
    const shareMs = EXPIRY_WARNING_SHARE * (expiresAtMs - Date.parse(createdAt));
    if (Math.abs(expiresAtMs - nowMs) > Math.min(EXPIRY_WARNING_MS, shareMs)) return "quiet";
    return expiresAtMs > nowMs ? "expiring" : "expired";
  });
  const notice = (some: readonly DeviceView[], what: string, text: string): Notice => ({
    subject: "devices",
    tone: "warn",
    title: `Access to ${networkName} ${what} for ${namesOf(some)}`,
    text: some === groups.restored ? text : `${text} A renewed device keeps its file.`,
    command: `${renewCommand(networkName, some)}${
      some === groups.restored ? " --keep-expiry" : ""
    }`,
  });
  const { restored, expired, expiring } = groups;
  if (restored) {
    yield notice(
      restored,
      "is suspended",
      "A restore or recovery expires all devices, because it can bring back removed ones. " +
        "Renew those that you still trust, and remove the others. " +
        "Add --new-key if a device's key was replaced after the backup; otherwise, its old file works again.",
    );
  }
  if (expired) yield notice(expired, "has expired", "Renew or remove each device.");
  if (expiring) {
    const leftMs = Math.min(...expiring.map(({ expiresAt }) => Date.parse(expiresAt))) - nowMs;
    yield notice(expiring, "expires soon", `The next expiry is in ${plainDuration(leftMs)}.`);
  }
}

function* staleFileNotices(
  { networkName }: DeviceAccessView,
  devices: readonly DeviceView[],
): Iterable<Notice> {
  const outdated = devices.filter(({ state, stale }) => state !== "expired" && stale.length > 0);
  const isCutOff = ({ stale }: DeviceView): boolean => stale.some((part) => part !== "prefixes");
  for (const [cannotConnect, some] of Map.groupBy(outdated, isCutOff)) {
    yield {
      subject: "devices",
      tone: "warn",
      title: `The WireGuard file for ${networkName} is out of date on ${namesOf(some)}`,
      text: cannotConnect
        ? "The device host's key, address or port has changed. Issue and import a new file."
        : "The network has prefixes that the file lacks, so packets for them leave the device " +
          "outside the tunnel, unencrypted. Issue and import a new file.",
      command: `${renewCommand(networkName, some)} --new-key --keep-expiry`,
    };
  }
}

function namesOf(devices: readonly DeviceView[]): string {
  return listed(devices.map(({ name }) => name).sort());
}

function renewCommand(network: string, [first, second]: readonly DeviceView[]): string {
  return `agent device renew ${network} ${second === undefined ? first?.name : "DEVICE"}`;
}
