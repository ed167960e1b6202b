import type { Id } from "../../base/mod.ts";
import type { Projection } from "../../model/mod.ts";
import { reachIn } from "../../protocol/mod.ts";
import type { LineWitness, RelayPath } from "../ports.ts";

/** What {@linkcode OwnLine} reads. The constructor calls none of the functions. */
export interface OwnLineOptions {
  /** Tells the site of each host. */
  readonly projection: () => Pick<Projection, "node" | "sites"> | null;
  /** The paths to the relays. */
  readonly relayPaths: () => readonly RelayPath[];
  /** The leader that has answered last. */
  readonly lastLeader: () => Omit<LineWitness, "side"> | null;
  /** Sends the leader a request. */
  readonly askLeader: () => void;
}

/** What the answers of the leader and the relays show about this host's own line. */
export class OwnLine {
  readonly #options: OwnLineOptions;

  /** It keeps no state. */
  constructor(options: OwnLineOptions) {
    this.#options = options;
  }

  /** Whether the last leader is known to be in a different site. */
  get isLeaderFar(): boolean {
    return this.leader()?.side === "far";
  }

  /** The average round trip to the quickest relay of a different site; 0 if none answers, or the leader is in this site. */
  get roundTripMs(): number {
    const { lastLeader, relayPaths } = this.#options;
    if (lastLeader() !== null && !this.isLeaderFar) return 0;
    const times = relayPaths().filter(({ nodeId }) => this.#sideOf(nodeId) === "far")
      .flatMap(({ smoothedRoundTripMs }) => smoothedRoundTripMs ?? []);
    return times.length === 0 ? 0 : Math.min(...times);
  }

  /** The relays. A host pings them each second while a busy path is in trouble. */
  relays(): readonly LineWitness[] {
    return this.#options.relayPaths().map(({ nodeId, pings }) => (
      { nodeId, side: this.#sideOf(nodeId), answers: pings.answered }
    ));
  }

  /** Null: there is none, or it is this host, whose answers cross no line. */
  leader(): LineWitness | null {
    const leader = this.#options.lastLeader();
    if (leader === null || leader.nodeId === this.#options.projection()?.node.id) return null;
    return { ...leader, side: this.#sideOf(leader.nodeId) };
  }

  /** Gives the leader a reason to answer. */
  askLeader(): void {
    this.#options.askLeader();
  }

  /** A host of an unknown site counts as near, which proves less. */
  #sideOf(nodeId: Id): LineWitness["side"] {
    const projection = this.#options.projection();
    return (projection && reachIn(projection)({ nodeId, vtepAddress: "" }))?.side ?? "near";
  }
}
