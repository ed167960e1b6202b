/** Collects the answers which prove that this host's own line works. All networks share them. */
import type { Id } from "../../base/mod.ts";
import type { EchoSide } from "../../kernel/mod.ts";
import type { LineWitness } from "../mod.ts";

/** Number of beats without a datagram before the leader is asked. All clients of a dead host would ask it at once. */
const QUIET_BEATS = 3;

/** An answer from a different site has crossed both the LAN and the uplink. One from this site says nothing about the uplink. */
export function sidesProvedBy(side: EchoSide): readonly EchoSide[] {
  return side === "far" ? ["near", "far"] : ["near"];
}

/** The witnesses of one host: peers that answer echoes, relays that answer pings, and the leader. */
export class LineWitnesses {
  /** The sides that datagrams have proved since the last beat. */
  #proved = new Set<EchoSide>();
  readonly #quietBeats: Record<EchoSide, number> = { near: 0, far: 0 };
  #relayAnswers: ReadonlyMap<Id, number> = new Map();
  #leader: LineWitness | null = null;

  /** A host on this side has answered a datagram. */
  heard(side: EchoSide): void {
    for (const proved of sidesProvedBy(side)) this.#proved.add(proved);
  }

  /** Returns the sides on which the line has worked since the last beat. */
  beat(relays: readonly LineWitness[], leader: LineWitness | null): ReadonlySet<EchoSide> {
    for (const { nodeId, side, answers } of relays) {
      if (answers > (this.#relayAnswers.get(nodeId) ?? answers)) this.heard(side);
    }
    this.#relayAnswers = new Map(relays.map(({ nodeId, answers }) => [nodeId, answers]));
    const proved = this.#proved;
    this.#proved = new Set();
    for (const side of ["near", "far"] as const) {
      this.#quietBeats[side] = proved.has(side) ? 0 : this.#quietBeats[side] + 1;
    }
    if (leader !== null && leader.answers > (this.#leader?.answers ?? leader.answers)) {
      for (const side of sidesProvedBy(leader.side)) proved.add(side);
    }
    this.#leader = leader;
    return proved;
  }

  /** Whether only the leader is left as a witness for this side. */
  needsLeader(side: EchoSide): boolean {
    return this.#leader !== null && sidesProvedBy(this.#leader.side).includes(side) &&
      this.#quietBeats[side] >= QUIET_BEATS;
  }
}
