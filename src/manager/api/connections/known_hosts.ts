/** Logs know a workload's host by the ID of its node, and people know it by name. */
import type { Id } from "../../../base/mod.ts";
import type { ConnectionRow, RowParty } from "../../../model/mod.ts";
import type { View } from "../control.ts";

/** The names of all members, and of the former ones that the events still mention. */
export class KnownHosts {
  readonly #names = new Map<Id, string>();

  constructor({ state }: View) {
    for (const { object: { kind, id, name } } of state.events()) {
      if (kind === "node" && name !== "") this.#names.set(id, name);
    }
    for (const { id, facts } of state.nodes.values()) this.#names.set(id, facts.hostname);
  }

  /** The nodes that a filter of the form `host:NAME` means. A host that has joined again has several. */
  nodesOf(filter = ""): readonly Id[] {
    const [, wanted] = /^host:(.+)$/.exec(filter.trim().toLowerCase()) ?? [];
    if (wanted === undefined || wanted === "any") return [];
    return [...this.#names].flatMap(([id, hostname]) => {
      const name = hostname.toLowerCase();
      return [id, name, name.replace(/\..*/, "")].includes(wanted) ? [id] : [];
    });
  }

  /** The row with the names of its parties' hosts. */
  addTo(row: ConnectionRow): ConnectionRow {
    const named = (party: RowParty): RowParty => {
      const names = party.nodeIds?.map((id) => this.#names.get(id) ?? id);
      return names === undefined ? party : { ...party, hosts: [...new Set(names)].sort() };
    };
    return { ...row, from: named(row.from), to: named(row.to) };
  }
}
