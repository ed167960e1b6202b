/** The leader grants, and each host says what it does with its grants. Pure. */
import type { Id } from "../../../base/mod.ts";
import type { PeerLiveness, WorkloadVerdict } from "../../../model/mod.ts";
import type { LeaderProjection, MergedProjection, PlaceUses } from "../../ports.ts";
import type { SpareNames } from "../../workloads/spares/spare.ts";
import { type Statements, withStatements } from "../keys/statements.ts";
import type { HostStatements } from "../statement/statement.ts";
import { type OwnMove, withAddresses } from "./addresses.ts";
import { withIngressBackends } from "./ingress.ts";
import { withLeftOut } from "./left_out.ts";
import { withLiveness } from "./liveness.ts";
import { withRunningPlaces } from "./running_places.ts";
import { withPlaces } from "./places.ts";
import { withReadiness } from "./readiness.ts";
import { withRoutes } from "./routes.ts";
import { withSpokeNames } from "./spoke_names.ts";

/** What only this host knows. */
export interface OwnWord {
  /** Public half; null: it has none. */
  readonly bootKey: string | null;
  readonly move: OwnMove | null;
  readonly uses: PlaceUses;
  readonly verdicts: readonly WorkloadVerdict[];
  /** Absent: it watches no peers. */
  readonly liveness?: PeerLiveness | undefined;
}

/** What peers have said, each by peer. */
export interface PeersWord {
  readonly statements: HostStatements;
  readonly keys: Statements;
  readonly spareNames: ReadonlyMap<Id, SpareNames>;
}

/** What the host should have. The digest stays the leader's. Where no host adds anything, it is the same object. */
export function merge(leader: LeaderProjection, own: OwnWord, peers: PeersWord): MergedProjection {
  const named = withPlaces(leader, own.uses, peers.spareNames, peers.statements);
  const routed = withSpokeNames(withRoutes(named, leader));
  const ready = withReadiness(routed, leader, own.verdicts, peers.statements);
  const watched = own.liveness ? withLiveness(ready, own.liveness) : ready;
  const located = withAddresses(withIngressBackends(watched, leader), own.move, peers.statements);
  const running = withRunningPlaces(
    own.bootKey === null ? located : withStatements(located, peers.keys, own.bootKey),
  );
  return withLeftOut(running, located, leader);
}
