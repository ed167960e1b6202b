/** Notes about hosts whose recorded traffic a future quantum computer could decrypt. */
import { Level, siteOf } from "../protocol/mod.ts";
import type { CheckupNote, Observation } from "./notice.ts";
import { listed } from "./wording.ts";

/** Names the hosts before 0.9.0, which lend and borrow keys under X25519 alone. A cluster that encrypts nothing gets no note. */
export function oldHostNotes({ nodes = [], networks = [] }: Observation): readonly CheckupNote[] {
  const hasKeys = networks.some(({ encrypted }) => encrypted) ||
    new Set(nodes.map(siteOf)).size > 1;
  const older = nodes.filter(({ featureLevel }) => featureLevel < Level.applications);
  if (!hasKeys || older.length === 0) return [];
  const affected = older.some(({ role }) => role === "manager")
    ? "all encrypted networks, because a manager is among them"
    : "the encrypted networks of these hosts, and traffic between sites";
  return [{
    subject: "keys",
    title: `Keys are not fully quantum-resistant on ${
      listed(older.map(({ hostname }) => hostname).sort())
    }`,
    text: "Hosts before 0.9.0 can exchange keys in a form that a future quantum computer could " +
      `recover from a recording. This affects ${affected}. Upgrade these hosts.`,
    command: "agent node ls",
  }];
}
