import type { KnownFault, Projection } from "../../model/mod.ts";
import { PeerKeys } from "../exchange/peer_keys.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import type { IdentityStore, NodeRecord } from "../identity/identity.ts";
import type { NewestProjection } from "../leader/newest_projection.ts";
import type { BootKeys } from "../keys/boot_keys.ts";
import type { PathFacts } from "../ports.ts";
import { HostSpares, type HostSparesOptions } from "../spares/host_spares.ts";
import type { AttachmentStore } from "../workloads/attachment_store.ts";
import { KeptProjection } from "./kept_projection.ts";
import { TimeAlone } from "./time_alone.ts";

/** What {@linkcode WorkingAlone} needs of the host's agent. No function is called before the constructor has returned. */
export interface WorkingAloneParts
  extends Pick<HostSparesOptions, "requests" | "attachments" | "tellLeader"> {
  readonly record: NodeRecord;
  readonly identity: IdentityStore;
  readonly store: AttachmentStore;
  readonly projection: NewestProjection;
  readonly isConnected: () => boolean;
  /** Whether the leader takes this machine for a copy. */
  readonly isRefused: () => boolean;
  /** Gives the kernel the newest projection. */
  readonly apply: () => void;
}

/** The parts by which a host goes on without a leader. */
export class WorkingAlone {
  readonly kept: KeptProjection;
  readonly time: TimeAlone;
  readonly keys: PeerKeys;
  readonly spares: HostSpares;
  readonly #projection: NewestProjection;
  readonly #bootKeys: BootKeys;

  /** Reads what an earlier process has kept. */
  constructor(options: HostAgentOptions, parts: WorkingAloneParts) {
    const { addresses, overlay, boot: { kernel: bootId } } = options;
    const machine = () =>
      parts.isRefused() ? "refused" : addresses.change === "foreign" ? "foreign" : "own";
    this.#projection = parts.projection;
    this.#bootKeys = options.bootKeys;
    const exchanging = {
      ...options,
      ...parts,
      bootId,
      isAlone: () => this.time.sinceMs !== null,
      isNode: () => machine() === "own",
      onChange: parts.apply,
    };
    this.keys = new PeerKeys(exchanging);
    this.spares = new HostSpares(exchanging);
    this.kept = new KeptProjection({ ...options, ...parts, bootId, peerKeys: this.keys });
    this.time = new TimeAlone({
      ...options,
      ...parts,
      kept: this.kept,
      machine,
      apply: () => {
        parts.apply();
        return overlay.settled();
      },
      onAlone: () => {
        this.keys.changed();
        this.spares.changed();
      },
    });
  }

  /**
   * Without a leader, the boot key needs no confirmation for paths: their counters go by the time since the boot. A kept
   * projection serves only while it has that key, because other sites know no later one.
   */
  get pathFacts(): PathFacts {
    const { value, received } = this.#projection;
    const mayUse = this.#bootKeys.pair !== null || this.time.sinceMs !== null;
    const pair = mayUse ? this.#bootKeys.pairOf(value?.node.bootKey ?? null) : null;
    return { projection: pair === null ? received : value, pair };
  }

  /** Takes a projection of the leader. Call it before the kernel gets that. */
  take(projection: Projection): void {
    this.kept.keep(projection);
    this.spares.take(projection);
    this.#projection.set(projection);
    this.time.projected();
  }

  /** The newest projection, with the names that spares have been given. */
  get named(): Projection | null {
    const { value } = this.#projection;
    return value && this.spares.named(value);
  }

  /** The newest projection as the kernel should have it. */
  amend(projection: Projection): Projection {
    return this.keys.amend(this.spares.amend(projection));
  }

  /** The node has a new key. */
  renewed(): void {
    this.keys.renewed();
    this.spares.renewed();
  }

  /** @param held the number of endpoints that wait for their workloads */
  faults(held: number): readonly KnownFault[] {
    return [...this.time.faults(held, this.spares.counts), ...this.keys.faults()];
  }

  /** This host is no longer a member. */
  removed(): void {
    this.kept.discard();
    this.keys.close();
    this.spares.close();
  }

  close(): void {
    this.keys.close();
    this.spares.close();
    this.time.close();
    this.kept.close();
  }
}
