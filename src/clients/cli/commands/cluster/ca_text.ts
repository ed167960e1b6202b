import { listed } from "../../../../health/mod.ts";
import type { AuthorityView, PendingRenewal } from "../../../../protocol/schema/mod.ts";
import { flag } from "../../command.ts";
import type { Ports } from "../../ports.ts";
import { note } from "../../print.ts";
import { formatFacts, formatTable } from "../../table.ts";

const REASONS: Readonly<Record<PendingRenewal["reason"], string>> = {
  rotation: "the root rotation waits for it",
  "given-up": "given up; it renews when it is back",
  asked: "asked to renew",
};

/** For commands by which a node stops being a manager. */
export const keepRoot = flag(
  "--no-rotate",
  "Do not rotate the root CA, even though the former manager had its key.",
);

/** Tells the user what follows when a node has stopped being a manager. */
export function noteDeparture(
  ports: Ports,
  name: string,
  { keepRoot }: { readonly keepRoot: boolean },
): void {
  const next = keepRoot
    ? "That key stays valid until you run `agent ca rotate`."
    : "The root CA is being replaced as a result (agent ca status --wait). " +
      "All join tokens are revoked, so images that have not booted yet need a new one (agent " +
      "token create). Make a new backup afterwards.";
  note(ports, `${name} was a manager and had access to the root CA's key. ${next}`);
}

export function formatAuthority(view: AuthorityView): string {
  const { rootNumber, since, roots, knownTo, pending } = view;
  const facts = formatFacts([
    ...roots.map(({ pin, notAfter }, age) =>
      [`Root ${rootNumber - age}`, `${pin}, valid until ${notAfter}`] as const
    ),
    ["Signing", `root ${rootNumber}, since ${since}`],
    ["Former managers with its key", knownTo.join(", ") || "none"],
    ["Rotation", formatProgress(view)],
  ]);
  if (pending.length === 0) return facts;
  const rows = pending.map((
    { hostname, alive, reason },
  ) => [hostname, alive ? "yes" : "no", REASONS[reason]]);
  return `${facts}\n${formatTable(["HOSTNAME", "ALIVE", "OLD CERTIFICATE"], rows)}`;
}

/** How far the root rotation is, in one line. */
export function formatProgress({ rotation, rootNumber, nodes, pending }: AuthorityView): string {
  if (rotation === "none" && rootNumber === 0) return "none so far";
  if (rotation === "due") return "about to begin";
  const moved = nodes - pending.filter(({ reason }) => reason !== "asked").length;
  const awaited = pending.filter(({ reason }) => reason === "rotation");
  const silent = awaited.filter(({ alive }) => !alive).map(({ hostname }) => hostname);
  return [
    `${moved} of ${nodes} hosts have moved`,
    ...(rotation === "none"
      ? ["the rotation is complete, and the old root CA is no longer trusted"]
      : []),
    ...(awaited.length > 0 ? [formatWaiting(awaited)] : []),
    ...(silent.length > 0 && silent.length === awaited.length
      ? [`to finish now: agent ca give-up ${silent.join(" ")}`]
      : []),
  ].join("; ");
}

export function formatWaiting(pending: readonly PendingRenewal[]): string {
  return `waiting for ${
    listed(pending.map(({ hostname, alive }) => alive ? hostname : `${hostname} (unreachable)`))
  }`;
}
