import type { SeenDevices } from "../../health/mod.ts";
import type { DeviceView } from "../../protocol/schema/mod.ts";
import type { Remark } from "./summary.ts";
import { compareNames, counted, formatCount } from "./words.ts";

/** Maximum number of devices on a card among others, and on the only card. */
const MAX_DEVICES = { among: 3, alone: 20 };

/** A network's tunnel and its first devices, starting with those that need attention. */
export function* deviceRemarks(
  { access, items }: SeenDevices,
  cardCount: number,
): Iterable<Remark> {
  const { hostname, publicHost, port, deviceCount, networkName } = access;
  const all = counted(deviceCount, "device");
  yield hostname === null
    ? { tone: "bad", text: `${all}, but no device host` }
    : { tone: "neutral", text: `${all} via ${hostname}, at ${publicHost} port ${port}/udp` };
  const limit = MAX_DEVICES[cardCount === 1 ? "alone" : "among"];
  const urgency = ({ tone }: Remark): number => Number(tone === "warn");
  yield* items.map(remarkOf)
    .sort((a, b) => urgency(b) - urgency(a) || compareNames(a.text, b.text)).slice(0, limit);
  if (items.length > limit) {
    const more = formatCount(items.length - limit);
    yield { tone: "neutral", text: `${more} more: agent device ls ${networkName}` };
  }
}

function remarkOf({ name, group, ip, state, stale, expiresAt, ended }: DeviceView): Remark {
  const subject = `Device ${name} (${group}) at ${ip}`;
  if (ended?.reason === "blocked") return { tone: "warn", text: `${subject}: blocked` };
  if (state !== "active") return { tone: "warn", text: `${subject}: ${state}` };
  if (stale.length > 0) return { tone: "warn", text: `${subject}: its file is out of date` };
  return { tone: "neutral", text: `${subject}: expires on ${expiresAt.replace(/T.*/, "")}` };
}
