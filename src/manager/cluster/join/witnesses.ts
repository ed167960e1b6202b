import { type Id, newId, present, type Random } from "../../../base/mod.ts";
import type { Node, ProbeOrder, ProbeResult } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { HostQuestions } from "../nodes/host_questions.ts";

/** Maximum number of hosts of a site that probe one joiner. */
const MAX_WITNESSES = 3;
/** How long to wait for their reports: a probe takes up to three seconds. */
const PATIENCE_MS = 6_000;

/** What {@linkcode Witnesses} needs. */
export interface WitnessesOptions {
  readonly random: Random;
  /** Whether the node has a stream to this leader. */
  readonly isConnected: (nodeId: Id) => boolean;
  readonly questions: HostQuestions;
}

/** What a member has found. */
export interface Testimony {
  readonly witness: Node;
  readonly result: ProbeResult;
}

/**
 * Lets members probe a host that asks for their site, which the leader cannot enter. They would send it plain networks in
 * the clear, so its own word is not enough.
 */
export class Witnesses {
  readonly #options: WitnessesOptions;

  constructor(options: WitnessesOptions) {
    this.#options = options;
  }

  /** The first member that reaches the joiner, or else one that does not. Null: none has reported. */
  async ask(
    members: readonly Node[],
    probe: Omit<ProbeOrder, "probeId">,
  ): Promise<Testimony | null> {
    const { random, isConnected, questions } = this.#options;
    const able = members.filter(({ id, facts }) =>
      facts.featureLevel >= Level.sites && isConnected(id)
    );
    const asked = new Map(able.slice(0, MAX_WITNESSES).map((node) => [node.id, node]));
    const order = { probeId: newId(random), ...probe };
    const enough = new AbortController();
    let last: Testimony | null = null;
    await questions.ask("probe", {
      nodeIds: [...asked.keys()],
      orderFor: () => order,
      patienceMs: PATIENCE_MS,
      signal: enough.signal,
      onReport: (nodeId, { result }) => {
        last = { witness: present(asked.get(nodeId), "A witness"), result };
        if (result === "answered") enough.abort();
      },
    });
    return last;
  }
}
