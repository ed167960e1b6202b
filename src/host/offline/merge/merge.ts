/** The leader grants, and each host says what it does with its grants. Pure. */
import type { Id } from "../../../base/mod.ts";
import type { LeaderProjection, MergedProjection, PlaceUses } from "../../ports.ts";
import type { SpareNames } from "../../spares/spare.ts";
import { type Statements, withStatements } from "../keys/statements.ts";
import { withPlaces } from "./places.ts";

/** What only this host knows. */
export interface OwnWord {
  /** Public half; null: it has none. */
  readonly bootKey: string | null;
  readonly uses: PlaceUses;
}

/** What peers have said, each by peer. */
export interface PeersWord {
  readonly keys: Statements;
  readonly spareNames: ReadonlyMap<Id, SpareNames>;
}

/** What the host should have. The digest stays the leader's. Where no host adds anything, it is the same object. */
export function merge(leader: LeaderProjection, own: OwnWord, peers: PeersWord): MergedProjection {
  const named = withPlaces(leader, own.uses, peers.spareNames);
  return own.bootKey === null ? named : withStatements(named, peers.keys, own.bootKey);
}
