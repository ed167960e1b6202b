import type { Id } from "../../base/mod.ts";
import type { LocalEndpoint, Projection, WorkloadVerdict } from "../../model/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import type { IdentityStore, NodeRecord } from "../identity/identity.ts";
import { NewestProjection } from "../leader/newest_projection.ts";
import type {
  LeaderProjection,
  MergedProjection,
  OverlayStatus,
  PathFacts,
  PlaceUses,
} from "../ports.ts";
import type { Spare } from "../workloads/spares/spare.ts";
import type { AttachmentStore } from "../workloads/attachment_store.ts";
import { HostConnection } from "./connection.ts";
import { KeptProjection } from "./kept/kept_projection.ts";
import { merge, type OwnWord } from "./merge/merge.ts";
import { withoutIdleNetworks } from "./merge/running_places.ts";
import { PeerExchange } from "./peer_exchange.ts";
import { PinStore } from "./pins/pin_store.ts";

const NO_VERDICTS: readonly WorkloadVerdict[] = [];

/** The workloads of this host, as the desired state needs them. */
export interface OwnPlaces {
  /** It stays the same object until it changes. */
  readonly uses: PlaceUses;
  readonly spares: readonly Spare[];
  localEndpoints(): readonly LocalEndpoint[];
  /** {@linkcode DesiredState.leader} has a new projection. The kernel gets that afterwards. */
  projectionChanged(): void;
  /** {@linkcode DesiredState.unconfirmedOn} may have changed. */
  peersConfirmed(): void;
}

/** What {@linkcode DesiredState} needs of the host's agent. No function is called before the constructor has returned. */
export interface DesiredStateParts {
  readonly record: NodeRecord;
  readonly identity: IdentityStore;
  readonly store: AttachmentStore;
  readonly places: () => OwnPlaces;
  /** Whether the leader takes this machine for a copy. */
  readonly isRefused: () => boolean;
}

/** The one owner of what this host should have. Nothing else gives the kernel a projection. */
export class DesiredState {
  /** The leader's last word. */
  readonly leader: NewestProjection;
  readonly kept: KeptProjection;
  readonly pins: PinStore;
  readonly connection: HostConnection;
  readonly peers: PeerExchange;
  readonly #options: HostAgentOptions;
  readonly #places: () => OwnPlaces;
  readonly #merged = new LastResult<MergedProjection>();
  readonly #forPaths = new LastResult<Projection>();
  /** What the kernel was given last. */
  #given: PathFacts = { projection: null, pair: null };

  /** Reads what an earlier process has kept. */
  constructor(options: HostAgentOptions, parts: DesiredStateParts) {
    const { addresses, overlay, clock, boot: { kernel: bootId } } = this.#options = options;
    const ports = { ...options, ...parts, bootId };
    const machine = () =>
      parts.isRefused() ? "refused" : addresses.change === "foreign" ? "foreign" : "own";
    this.#places = parts.places;
    this.leader = new NewestProjection(clock);
    this.peers = new PeerExchange({
      ...ports,
      leader: this.leader,
      own: () => ({ ...this.#own, spares: parts.places().spares }),
      isLed: () => this.connection.isLed,
      isOffline: () => this.connection.isOffline,
      isNode: () => machine() === "own",
      onStep: () => this.#afterExchange(),
    });
    this.pins = new PinStore(options);
    this.kept = new KeptProjection({
      ...ports,
      peerKeys: this.peers,
      onRead: (stored) => this.pins.include(stored),
    });
    this.connection = new HostConnection({
      ...ports,
      kept: this.kept,
      projection: this.leader,
      machine,
      apply: () => {
        parts.places().projectionChanged();
        this.changed();
        return overlay.settled();
      },
      onOffline: () => this.peers.changed(),
    });
  }

  /** Null before the first projection. It stays the same object until it changes, and reading it has no effect. */
  get merged(): MergedProjection | null {
    const leader = this.leader.value;
    if (leader === null) return null;
    const own = {
      bootKey: this.#options.bootKeys.publicKey,
      move: this.peers.move,
      liveness: this.#options.liveness?.(),
      ...this.#own,
    };
    const peers = this.peers.word;
    const from = [leader, ...Object.values(own), ...Object.values(peers)];
    return this.#merged.of(from, () => merge(this.pins.enforce(leader), own, peers));
  }

  /**
   * Without a leader, the boot key needs no confirmation for paths: their counters go by the time since the boot. The peers are
   * those that the leader has named, whether their workloads run or not.
   */
  get pathFacts(): PathFacts {
    const { bootKeys } = this.#options;
    const [leader, merged] = [this.leader.value, this.merged];
    if (leader === null || merged === null) return { projection: null, pair: null };
    const { node, sites } = merged;
    const mayUse = bootKeys.pair !== null || this.connection.isOffline ||
      this.peers.word.keys.size > 0;
    return {
      projection: this.#forPaths.of(
        [leader, node, sites],
        () => ({ ...leader, node, ...(sites && { sites }) }),
      ),
      pair: mayUse ? bootKeys.pairOf(node.bootKey) : null,
    };
  }

  /** As {@linkcode PeerExchange.unconfirmedOn}. */
  unconfirmedOn(networkId: Id): readonly string[] {
    return this.peers.unconfirmedOn(networkId);
  }

  /** Takes a projection of the leader. The copies have it before the kernel does. */
  take(projection: LeaderProjection, revision: number): void {
    this.pins.take(projection);
    if (this.pins.enforce(projection) !== projection) this.#options.onPinsNeeded?.();
    this.kept.keep(projection, revision);
    this.leader.set(projection, revision);
    this.connection.projected();
    this.#options.bootKeys.projected(projection);
    this.#places().projectionChanged();
    this.changed();
  }

  /** A leader has sent a projection, or has said that the last one still holds. */
  leaderAnswered(): void {
    this.connection.projected();
    this.peers.changed();
  }

  /** The kernel has changed. */
  overlayChanged({ applied }: OverlayStatus): void {
    const { received } = this.leader;
    if (applied === received?.digest) this.#options.bootKeys.dropNetworksBut(received);
    this.peers.changed();
  }

  /** An input of the merge has changed: the kernel gets the result. */
  changed(): void {
    const { overlay, bootKeys } = this.#options;
    this.peers.changed();
    const projection = this.merged;
    if (projection === null) return;
    this.#given = { projection, pair: bootKeys.pair };
    overlay.setDesired(withoutIdleNetworks(projection), this.#places().localEndpoints());
  }

  /** This host is no longer a member. */
  removed(): void {
    this.kept.discard();
    this.peers.close();
  }

  close(): void {
    this.peers.close();
    this.connection.close();
    this.kept.close();
    this.pins.close();
  }

  get #own(): Pick<OwnWord, "uses" | "verdicts"> {
    return { uses: this.#places().uses, verdicts: this.#options.verdicts?.() ?? NO_VERDICTS };
  }

  #afterExchange(): void {
    this.#places().peersConfirmed();
    const { projection, pair } = this.#given;
    if (this.merged !== projection || this.#options.bootKeys.pair !== pair) this.changed();
  }
}

/** Makes a value anew only when one of its inputs is a different object. */
class LastResult<Value> {
  #last: { readonly inputs: readonly unknown[]; readonly value: Value } | null = null;

  of(inputs: readonly unknown[], make: () => Value): Value {
    if (this.#last === null || this.#last.inputs.some((one, at) => one !== inputs[at])) {
      this.#last = { inputs, value: make() };
    }
    return this.#last.value;
  }
}
