import { assert, encodeBase32, encodeBase64url, type Id, SecretBytes } from "../../../base/mod.ts";
import { Journal } from "../../../lib/esp/mod.ts";
import { recordOperation } from "../apply.ts";
import type { DesiredHost, DesiredIpsec, DesiredPeer } from "../desired.ts";
import type { GuardState } from "../guard/plan_guard.ts";
import { formatIpsecOperation, type IpsecOperation, type SaOperation } from "../operation.ts";
import { IpsecPicture } from "../picture.ts";
import type { KeyState } from "../plan_peer.ts";
import {
  type Group,
  type Groups,
  planEnd,
  planNetwork,
  planRound,
  type RoundState,
} from "../round.ts";
import {
  type DesiredSlot,
  type DesiredSlots,
  NO_SLOTS,
  updateSlots,
} from "../slots/desired_slots.ts";
import { PeerStatuses } from "../slots/peer_statuses.ts";
import { encryptionStatus, type PeerStatus, peerStatus, retainedStatus } from "../slots/status.ts";

/** An id of one repeated byte. */
export function idOf(byte: number): Id {
  return encodeBase32(new Uint8Array(16).fill(byte));
}

/** The network of all these tests. */
export const NETWORK = idOf(200);

/** Host 1. */
export const HOST: DesiredHost = {
  clusterId: idOf(250),
  incarnation: idOf(251),
  nodeId: idOf(1),
  index: 1,
  vtepAddress: "192.0.2.1",
  bootPublicKey: new Uint8Array(32).fill(1),
};

/** Public half of a boot key, as text. */
export function bootKeyOf(byte: number): string {
  return encodeBase64url(new Uint8Array(32).fill(byte));
}

/** Host `number`. By default it receives epoch 1. */
export function peerOf(number: number, changes: Partial<DesiredPeer> = {}): DesiredPeer {
  return {
    nodeId: idOf(number),
    index: number,
    vtepAddress: `192.0.2.${number}`,
    bootKey: bootKeyOf(number),
    state: "attached",
    receives: [1],
    revision: number,
    ...changes,
  };
}

/** Slot 1 with these epochs, newest first, and peers. */
export function networkOf(epochs: readonly number[], peers: readonly DesiredPeer[]): DesiredIpsec {
  return {
    host: HOST,
    retained: [],
    networks: [{
      mayBeUnguarded: false,
      id: NETWORK,
      name: "bank",
      port: 20_001,
      encryption: {
        slot: 1,
        peers,
        upTo: Math.max(0, ...peers.map(({ revision }) => revision)),
        epochs: epochs.map((epoch) => ({ epoch, secret: new SecretBytes(new Uint8Array(32)) })),
      },
    }],
  };
}

/** The same, left by this host. */
export function retainedOf(epochs: readonly number[], peers: readonly DesiredPeer[]): DesiredIpsec {
  const retained = [{ id: NETWORK, slot: 1, port: 20_001, epochs, peers }];
  return { host: HOST, networks: [], retained };
}

/** Nothing. */
export const NOTHING: DesiredIpsec = { host: HOST, networks: [], retained: [] };

/** A host whose kernel acknowledges the groups of each round. */
export class SimulatedIpsec implements RoundState {
  readonly picture = new IpsecPicture();
  journal = new Journal();
  mayInstall = true;
  hasOffload = false;
  guard: GuardState = { table: "unsupported" };
  /** Ports of existing VXLAN devices. */
  readonly portsInUse = new Set<number>();
  /** Whether packets that SAs have decrypted are delivered by now. */
  areAllDrained = true;
  /** The loopback link's setting; null when it does not matter. */
  loopback: "0" | "1" | null = null;
  /** Texts of operations that the kernel refuses. */
  readonly refuses = new Set<string>();
  slots: DesiredSlots = NO_SLOTS;
  readonly #refused = new Set<string>();
  readonly #onStep: (step: IpsecOperation | DeviceChange) => void;

  /** @param onStep called with each single change, in the order of the changes */
  constructor(onStep: (step: IpsecOperation | DeviceChange) => void = () => {}) {
    this.#onStep = onStep;
  }

  /**
   * Runs a round, as `HostKernel` does.
   *
   * @param stuck ports of VXLAN devices that cannot be removed
   * @returns one line for each operation
   */
  reconcile(desired: DesiredIpsec, stuck: readonly number[] = []): string {
    this.slots = updateSlots(this.slots, desired).slots;
    for (const port of stuck) this.portsInUse.add(port);
    const lines: string[] = [];
    const round = planRound(this);
    this.#run(round, lines);
    const live = [...this.slots.bySlot.values()].filter(({ network }) => network !== null);
    for (const port of this.portsInUse) {
      if (stuck.includes(port) || live.some((one) => one.port === port)) continue;
      this.#run(planEnd(this, port), lines);
      this.portsInUse.delete(port);
      this.#onStep({ kind: "remove-device", port });
    }
    for (const one of live) {
      const network = planNetwork(this, one, [...one.peers]);
      this.#run(network, lines);
      this.portsInUse.add(one.port);
      this.#onStep({ kind: "set-up-device", port: one.port });
      this.#run(network, lines);
    }
    this.#run(round, lines);
    return lines.join("");
  }

  /** The state of each network's peers, as after a round. */
  statuses(): PeerStatuses {
    const statuses = new PeerStatuses();
    for (const slot of this.slots.bySlot.values()) statuses.note(slot, this.#peersOf(slot));
    return statuses;
  }

  #peersOf(slot: DesiredSlot): readonly PeerStatus[] {
    return [...slot.peers].map((peer) => peerStatus(slot, peer, this.picture, this.keys()));
  }

  /** The report to the leader. */
  status(): string {
    const slot = this.slots.byNetwork.get(NETWORK);
    assert(slot !== undefined, "the network is listed");
    const peers = this.#peersOf(slot);
    const { installed, upTo, except = [], oldestSending, wantsAfter } = slot.network === null
      ? retainedStatus(slot, this.picture, this.journal)
      : encryptionStatus(slot, peers, this.picture, this.journal);
    const refused = except.map(({ nodeId, epoch }) =>
      ` except ${epoch} of ${slot.peers.get(nodeId)?.index}`
    ).join("");
    return `installed ${installed.join(",")} up to ${upTo}${refused}, sending ${oldestSending}, ` +
      `wants after ${wantsAfter}`;
  }

  keys(): KeyState {
    return { journal: this.journal, mayInstall: this.mayInstall, refused: this.#refused };
  }

  isDrained(): boolean {
    return this.areAllDrained;
  }

  obeyLoopback(): Group {
    return this.loopback === "1" ? [{ kind: "set-host-setting", name: "lo", value: "0" }] : [];
  }

  restoreLoopback(): Group {
    return this.loopback === "0" ? [{ kind: "restore-host-setting", name: "lo", value: "1" }] : [];
  }

  #run(groups: Groups, lines: string[]): void {
    for (;;) {
      const { value: group } = groups.next();
      if (group === undefined || group === "devices") return;
      if (group === "offload") continue;
      for (const operation of group) {
        lines.push(`${formatIpsecOperation(operation)}\n`);
        this.#do(operation);
        this.#onStep(operation);
      }
    }
  }

  #do(operation: IpsecOperation): void {
    switch (operation.kind) {
      case "add-sa":
      case "fill-sa":
        return this.#install(operation);
      case "set-guard": {
        const ports = new Set(operation.ports);
        this.guard = ports.size === 0 ? { table: "missing" } : { table: "right", ports };
        return;
      }
      case "set-host-setting":
      case "restore-host-setting":
        this.loopback = operation.value === "0" ? "0" : "1";
        return;
      default:
        if (!this.refuses.has(formatIpsecOperation(operation))) {
          recordOperation(this.picture, operation);
        }
    }
  }

  #install(operation: SaOperation): void {
    const { installation } = operation.sa;
    assert(installation !== null, "both boot keys are known");
    const { context } = installation;
    assert(!this.journal.has(installation) || this.#refused.has(context), "no key twice");
    this.journal.add(installation);
    if (this.refuses.has(formatIpsecOperation(operation))) {
      this.#refused.add(context);
      return;
    }
    this.#refused.delete(context);
    recordOperation(this.picture, operation);
  }
}

/** A VXLAN device of an encrypted network goes up, or is deleted. */
export interface DeviceChange {
  readonly kind: "set-up-device" | "remove-device";
  readonly port: number;
}
