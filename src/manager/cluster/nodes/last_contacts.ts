import { type Id, type Logger, messageOf } from "../../../base/mod.ts";
import type { LastContact } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import type { Presence } from "./presence.ts";

/** Minimum time between two writes. */
const WRITE_MS = 3_000;
/** Maximum number of nodes of each kind in one command. */
const MAX_NODES = 1024;

/** Writes into the log when a silent node was heard last, so that the next leader knows. A silence costs two writes. */
export class LastContacts {
  readonly #log: LeaderLog;
  readonly #presence: Presence;
  readonly #logger: Logger;
  /** The nodes that count as heard. The one that has reported last comes last, so only the first ones need a look. */
  readonly #heard: Set<Id>;
  /** Null: the node is back. */
  readonly #unwritten = new Map<Id, number | null>();
  /** The last sign of the leader before. A node that was not silent then, and has not come since, was heard about then. */
  readonly #earlierMs: number;
  #nextWriteMs = 0;

  constructor(log: LeaderLog, presence: Presence, logger: Logger) {
    const { state } = log;
    this.#log = log;
    this.#presence = presence;
    this.#logger = logger;
    this.#earlierMs = state.timeMs;
    const heard = state.nodes.values()
      .filter(({ id, bootKey }) => bootKey !== null && state.lastContactMsOf(id) === undefined);
    this.#heard = new Set(heard.map(({ id }) => id));
  }

  /** Call it after each report. The leader's own host sends one every few seconds, so no timer is needed. */
  heard(nodeId: Id): void {
    if (!this.#heard.delete(nodeId)) this.#unwritten.set(nodeId, null);
    this.#heard.add(nodeId);
    for (const id of this.#heard) {
      const node = this.#log.state.nodes.get(id);
      if (node !== undefined && !this.#presence.isDead(node)) break;
      this.#heard.delete(id);
      this.#unwritten.set(id, this.#presence.of(id, false).lastSeenAtMs ?? this.#earlierMs);
    }
    if (this.#unwritten.size > 0) void this.#write();
  }

  forget(nodeId: Id): void {
    this.#heard.delete(nodeId);
    this.#unwritten.delete(nodeId);
  }

  async #write(): Promise<void> {
    const { state } = this.#log;
    const { steadyMs } = this.#log.now();
    if (state.level < Level.fleets || steadyMs < this.#nextWriteMs) return;
    const [silent, back]: [LastContact[], Id[]] = [[], []];
    const due = this.#unwritten.entries().take(MAX_NODES).toArray();
    for (const [id, atMs] of due) {
      if (atMs !== null) silent.push({ id, atMs: Math.round(atMs) });
      else if (state.lastContactMsOf(id) !== undefined) back.push(id);
    }
    try {
      if (silent.length + back.length > 0) {
        this.#nextWriteMs = Infinity;
        await this.#log.commit("leader", { kind: "contacts.set", body: { silent, back } })
          .finally(() => this.#nextWriteMs = steadyMs + WRITE_MS);
      }
      for (const [id, atMs] of due) {
        if (this.#unwritten.get(id) === atMs) this.#unwritten.delete(id);
      }
    } catch (error) {
      this.#logger.debug("The last contacts are not written yet", { reason: messageOf(error) });
    }
  }
}
