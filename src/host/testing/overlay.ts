import type { Id } from "../../base/mod.ts";
import { type BootKeyPair, outboundEpoch } from "../../lib/esp/mod.ts";
import type {
  EncryptionStatus,
  LocalEndpoint,
  ProjectedEncryption,
  Projection,
  WorkloadTarget,
} from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";
import type { BootKeys, Overlay, OverlayStatus } from "../mod.ts";

/**
 * A data plane in memory that acts like a kernel: when a workload ends, its interfaces go. On encrypted
 * networks it has all possible SAs at once, and sends by the rules of `esp`.
 */
export class SimulatedOverlay implements Overlay {
  /** Interfaces that are in workloads. */
  readonly interfaces = new Map<Id, LocalEndpoint>();
  /** Digests in the order in which they were desired. */
  readonly desired: string[] = [];
  /** Reasons for which the kernel refuses an endpoint or a network. */
  readonly refusals = new Map<Id, string>();
  /** Called with each new status. */
  onStatus: (status: OverlayStatus) => void = () => {};
  /** While this is set, nothing is applied. */
  gate: Promise<void> | null = null;
  /** Reason for which the kernel refuses everything; null: it does not. */
  refusesAll: string | null = null;
  /** The newest epoch of which it has SAs. */
  newestEpoch = Infinity;
  readonly #keys: Pick<BootKeys, "pair">;
  #bootKey: BootKeyPair | null = null;
  readonly #isThere: (target: WorkloadTarget) => boolean;
  readonly #seen = new Set<Id>();
  #projection: Projection | null = null;
  #local: readonly LocalEndpoint[] = [];
  #status: OverlayStatus = {
    applied: null,
    attached: new Set(),
    gone: new Set(),
    problems: new Map(),
    encryption: new Map(),
    unguarded: [],
    faults: [],
    gateway: "ok",
    bootKey: null,
  };

  constructor(keys: Pick<BootKeys, "pair">, isThere: (target: WorkloadTarget) => boolean) {
    this.#keys = keys;
    this.#isThere = isThere;
  }

  get status(): OverlayStatus {
    return this.#status;
  }

  ruleCounts(): Promise<null> {
    return Promise.resolve(null);
  }

  setDesired(projection: Projection, local: readonly LocalEndpoint[]): void {
    this.#projection = projection;
    this.#bootKey = this.#keys.pair;
    this.#local = local;
    this.desired.push(projection.digest);
    void this.settled();
  }

  async settled(): Promise<OverlayStatus> {
    await Promise.resolve();
    while (this.gate !== null) await this.gate;
    this.#reconcile();
    return this.#status;
  }

  plan(): Promise<readonly string[]> {
    return Promise.resolve([]);
  }

  #reconcile(): void {
    const gone = new Set<Id>();
    const problems = new Map<Id, string>();
    const wanted = new Map(this.#local.map((one) => [one.endpointId, one]));
    for (const id of [...this.interfaces.keys()]) {
      if (!wanted.has(id)) this.interfaces.delete(id);
    }
    for (const [id, endpoint] of wanted) {
      const ofNetwork = this.refusals.get(endpoint.networkId) ?? null;
      const refusal = this.refusals.get(id) ?? ofNetwork ?? this.refusesAll;
      if (!this.#isThere(endpoint.target)) {
        this.interfaces.delete(id);
        if (this.#seen.has(id) || endpoint.target.kind === "pid") gone.add(id);
      } else if (refusal !== null) problems.set(ofNetwork ? endpoint.networkId : id, refusal);
      else {
        this.#seen.add(id);
        this.interfaces.set(id, endpoint);
      }
    }
    const applied = problems.size === 0 ? this.#projection?.digest ?? null : null;
    const attached = new Set(this.interfaces.keys());
    const before = JSON.stringify(this.#texts());
    const bootKey = this.#bootKey;
    const encryption = bootKey === null ? this.#status.encryption : this.#encryption();
    this.#status = {
      applied,
      attached,
      gone,
      problems,
      encryption,
      bootKey,
      unguarded: [],
      faults: [...problems.values()].flatMap((reason) => faultIf("host-incomplete", reason)),
      gateway: "ok",
    };
    if (JSON.stringify(this.#texts()) !== before) this.onStatus(this.#status);
  }

  #encryption(): Map<Id, EncryptionStatus> {
    const networks = new Map<Id, EncryptionStatus>();
    for (const { id, epochs } of this.#projection?.retained ?? []) {
      const installed = [...epochs].reverse();
      networks.set(id, { installed, upTo: 0, oldestSending: null, wantsAfter: null });
    }
    for (const { id, encryption } of this.#projection?.networks ?? []) {
      if (encryption === null) continue;
      const installed = encryption.epochs.map(({ epoch }) => epoch).reverse()
        .filter((epoch) => epoch <= this.newestEpoch);
      const upTo = Math.max(0, ...encryption.holders.map(({ revision }) => revision));
      const oldestSending = this.#oldestSending(id, encryption, installed);
      networks.set(id, { installed, upTo, oldestSending, wantsAfter: null });
    }
    return networks;
  }

  #oldestSending(
    networkId: Id,
    { holders, epochs }: ProjectedEncryption,
    own: readonly number[],
  ): number | null {
    const self = this.#projection?.node.id;
    const since = holders.find(({ nodeId }) => nodeId === self)?.revision ?? Infinity;
    let oldest: number | null = null;
    const live = epochs.map(({ epoch }) => epoch);
    const peers = this.#projection?.installed.find((one) => one.networkId === networkId)?.members;
    const members = new Set(
      holders.filter(({ state }) => state !== "left").map((one) => one.nodeId),
    );
    for (const peer of peers ?? []) {
      if (peer.nodeId === self || peer.upTo < since || !members.has(peer.nodeId)) continue;
      const epoch = outboundEpoch(live, own, peer.epochs);
      if (epoch !== null) oldest = Math.min(epoch, oldest ?? epoch);
    }
    return oldest;
  }

  #texts(): unknown[] {
    const { applied, attached, gone, problems, encryption, bootKey } = this.#status;
    return [applied, [...attached], [...gone], [...problems], [...encryption], bootKey?.publicKey];
  }
}
