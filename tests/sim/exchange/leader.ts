import { decodeBase64url, encodeBase64url, type Id, type Random } from "../../../src/base/mod.ts";
import {
  advanceLoanSecret,
  LIVE_EPOCHS_MAX,
  nextEpoch,
  retiringEpochs,
} from "../../../src/lib/esp/mod.ts";
import type { EncryptionStatus, Projection } from "../../../src/model/mod.ts";

export const NETWORK: Id = "n".repeat(25) + "a";

/** A node as the managers know it. */
export interface Member {
  readonly nodeId: Id;
  readonly index: number;
  vtepAddress: string;
  nodeKey: string;
  bootKey: string | null;
  revision: number;
  report: EncryptionStatus | null;
  /** Absent: `attached`. */
  state?: "left";
  /** True while it runs release 0.8.0, and so gets no loan secrets. */
  isOld?: boolean;
  /** True while it runs release 0.9.0, and so gets no loan chain. */
  isStatic?: boolean;
}

/** The managers of a cluster with one encrypted network. */
export class Leader {
  readonly members = new Map<Id, Member>();
  incarnation: Id = "i".repeat(25) + "a";
  /** Newest first. */
  epochs: { epoch: number; secret: string; supersededMs: number | null }[] = [];
  loanSecrets = {
    seedId: "s".repeat(25) + "a",
    secrets: [{ id: NETWORK, secret: "L".repeat(42) + "A" }],
  };
  /** The value of the loan chain for the newest epoch. */
  loanSecret = "C".repeat(42) + "A";
  readonly #random: Random;
  #revision = 0;

  constructor(random: Random) {
    this.#random = random;
    this.rotate();
  }

  add(member: Pick<Member, "nodeId" | "index" | "vtepAddress" | "nodeKey">): void {
    const revision = ++this.#revision;
    this.members.set(member.nodeId, { ...member, bootKey: null, revision, report: null });
  }

  /** @param status null: the host has not checked its SAs with this key */
  take(nodeId: Id, bootKey: string, status: EncryptionStatus | null): void {
    const member = this.members.get(nodeId);
    if (member === undefined) return;
    if (member.bootKey !== bootKey) {
      Object.assign(member, { bootKey, revision: ++this.#revision, report: null });
    }
    member.report = status ?? member.report;
  }

  move(nodeId: Id, vtepAddress: string): void {
    Object.assign(this.members.get(nodeId) ?? {}, { vtepAddress, revision: ++this.#revision });
  }

  rotate(): void {
    if (this.epochs.length >= LIVE_EPOCHS_MAX) return;
    const [epoch, secret] = [nextEpoch(this.epochs), encodeBase64url(this.#random.bytes(32))];
    const steps = epoch - (this.epochs[0]?.epoch ?? epoch);
    this.loanSecret = encodeBase64url(advanceLoanSecret(decodeBase64url(this.loanSecret), steps));
    const older = this.epochs.map((one) => ({ ...one, supersededMs: 0 }));
    this.epochs = [{ epoch, secret, supersededMs: null }, ...older];
  }

  /** Retires the epochs that no member sends with, or all old ones when their time is up. */
  retire({ isTimeUp = false } = {}): void {
    const rules = { nowMs: 0, limitMs: isTimeUp ? 0 : Infinity };
    const retiring = retiringEpochs(this.epochs, [...this.members.values()], rules);
    this.epochs = this.epochs.filter(({ epoch }) => !retiring.includes(epoch));
  }

  /** A different manager leads: reports are not in the log. */
  change(): void {
    for (const member of this.members.values()) member.report = null;
  }

  /** Null: the node is no member. */
  project(id: Id): Projection | null {
    const own = this.members.get(id);
    if (own === undefined) return null;
    const all = [...this.members.values()].sort((one, other) => one.nodeId < other.nodeId ? -1 : 1);
    const hasChain = !own.isOld && !own.isStatic;
    const epochs = this.epochs.map(({ epoch, secret }, place) => (
      { epoch, secret, ...(hasChain && place === 0 && { loanSecret: this.loanSecret }) }
    ));
    const holders = all.map(({ report: _, isOld: __, isStatic: ___, ...member }) => ({
      ...member,
      state: member.state ?? "attached" as const,
    }));
    const endpoints = all.map(({ nodeId, vtepAddress, index }) => {
      const addresses = { ip: `10.64.0.${index + 1}`, mac: "", vtepAddress };
      return { id: nodeId, nodeId, name: null, aliases: [], ports: [], ...addresses };
    });
    const members = all.flatMap(({ nodeId, report }) =>
      report === null ? [] : [{ nodeId, epochs: report.installed, upTo: report.upTo }]
    );
    const upTo = Math.max(...all.map(({ revision }) => revision));
    return {
      v: 2,
      clusterId: "c".repeat(25) + "a",
      incarnation: this.incarnation,
      generation: 0,
      addressPool: "10.64.0.0/11",
      plainVxlanPort: 19999,
      node: { id, index: own.index, vtepAddress: own.vtepAddress, bootKey: own.bootKey },
      networks: [{
        ...{
          id: NETWORK,
          name: "shop",
          vni: 1,
          subnet: "10.64.0.0/24",
          mtuBytes: 1400,
          port: 20000,
        },
        ...{ unguardedNodes: [], internal: false, endpoints },
        encryption: { slot: 0, epochs, holders, upTo },
      }],
      ...{ ingress: [], ingressHosts: [], retained: [], goneUpTo: 0, digest: "" },
      installed: [{ networkId: NETWORK, members }],
      ...(!own.isOld && { loanSecrets: this.loanSecrets }),
      ...(hasChain && { loanChainId: "h".repeat(25) + "a" }),
    };
  }
}
