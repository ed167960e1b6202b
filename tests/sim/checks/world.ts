/** The leader's real schedule and the hosts' real conversations, joined by a wire that counts frames and can drop them. */
import { HandClock } from "../../../src/base/testing/clock.ts";
import { keepingLogger } from "../../../src/base/testing/logger.ts";
import { Conversation } from "../../../src/kernel/check/conversation.ts";
import { chooseWays } from "../../../src/kernel/check/ways.ts";
import { CheckSchedule } from "../../../src/manager/cluster/check/check_schedule.ts";
import { NetworkChecks } from "../../../src/manager/cluster/check/network_checks.ts";
import { METERED_LABEL } from "../../../src/protocol/mod.ts";
import { Prng } from "../esp/prng.ts";

/** How often a host repeats unanswered frames. */
const REPEATS = 5;
/** Ethernet, IPv4, UDP and VXLAN. */
const OUTER_BYTES = 50;

export const upTo = (length) => Array.from({ length }, (_, at) => at);

/** Hosts `h0` … on networks `n0` … in one site, under a leader that has just been elected. */
export class World {
  drops = (_from, _to, _network) => false;
  /** Hosts that ignore their orders. */
  silent = new Set();
  /** Hosts that lag behind the leader. */
  behind = new Set();
  #clock = new HandClock();
  #random = new Prng(1);
  #costs = new Map();
  #macs;
  #cores;

  constructor(
    {
      hosts,
      networks = 1,
      endpoints = 1,
      cores = 2,
      encrypted = [],
      metered = [],
      isOn = () => true,
    },
  ) {
    this.ids = upTo(hosts).map((at) => `h${at}`);
    this.#macs = upTo(endpoints).map((at) => `02:00:00:00:00:${(16 + at).toString(16)}`);
    this.#cores = upTo(cores);
    const members = new Map(
      upTo(networks).map((net) => [`n${net}`, this.ids.filter((_, host) => isOn(host, net))]),
    );
    const state = {
      revision: 1,
      level: 1,
      settings: {},
      hasSharedNetworks: true,
      nodes: new Map(this.ids.map((id) => [id, {
        id,
        role: "worker",
        labels: metered.includes(id) ? { [METERED_LABEL.key]: METERED_LABEL.value } : {},
        facts: { hostname: id, vtepAddress: "192.0.2.1", featureLevel: 1 },
      }])),
      networks: new Map(
        members.keys().map((
          name,
        ) => [name, { name, keys: encrypted.includes(name) ? { slot: 0 } : null }]),
      ),
      nodesOfNetwork: (id) => members.get(id),
      networksOfNode: (id) => [...members.keys()].filter((net) => members.get(net).includes(id)),
    };
    const ports = { clock: this.#clock, state: () => state, isConnected: () => true };
    this.checks = new NetworkChecks({
      ...ports,
      logger: { ...keepingLogger([]), error: (_, { reason }) => this.failure = new Error(reason) },
      newId: () => `${this.#random.below(1e9)}`,
      hostFaults: () => [],
      questions: { ask: (_, question) => this.#ask(question) },
    });
    this.schedule = new CheckSchedule({
      ...ports,
      checks: this.checks,
      pathsOf: () => [],
      isUpToDate: (id) => !this.behind.has(id),
    });
    this.schedule.begin();
    this.isChecking = () => members.keys().some((id) => this.checks.isBusy(id));
  }

  /** Returns what each host has sent and received meanwhile. */
  async run(seconds) {
    this.#costs = new Map(this.ids.map((id) => [id, { orders: 0, frames: 0, bytes: 0 }]));
    for (let second = 0; second < seconds; second++) {
      this.#clock.pass(1_000);
      while (this.isChecking()) await null;
      if (this.failure) throw this.failure;
    }
    return this.#costs;
  }

  faultsOn(network) {
    return this.checks.faults.of(network).length;
  }

  #ask({ nodeIds, orderFor, onReport }) {
    const ends = new Map();
    for (const nodeId of nodeIds.filter((id) => !this.silent.has(id))) {
      const order = orderFor(nodeId);
      const named = order.nodeIds?.includes(nodeId) === false ? order.nodeIds : nodeIds;
      const peerIds = named.filter((id) => id !== nodeId);
      const wanted = peerIds.map((nodeId) => ({ nodeId, macs: this.#macs }));
      const network = { ...order, hosts: this.ids.length, peers: wanted };
      const peers = chooseWays(network, this.#cores, this.#random);
      const talk = new Conversation({ ...order, nodeId, mtuBytes: 1450, peers }, this.#random);
      ends.set(nodeId, { order, peerIds, talk });
      this.#costs.get(nodeId).orders++;
    }
    for (let round = 0; round <= REPEATS; round++) {
      for (const [from, { peerIds, talk }] of ends) {
        for (const to of peerIds) {
          this.#carry(ends, from, to, round ? talk.due(to) : talk.begin(to));
        }
      }
    }
    const route = { hasSent: true, routeMtuBytes: 1500, esp: null };
    for (const [id, { peerIds, talk }] of ends) {
      const peers = peerIds.map((nodeId) => ({ nodeId, ...route, ...talk.exchanged(nodeId) }));
      onReport(id, { problem: null, neededMtuBytes: 1500, refused: [], peers });
    }
  }

  /** Delivers frames, and then the answers to them. */
  #carry(ends, from, to, frames) {
    if (frames.length === 0) return;
    for (const cost of [this.#costs.get(from), this.#costs.get(to)]) {
      cost.frames += frames.length;
      for (const { frame } of frames) cost.bytes += frame.length + OUTER_BYTES;
    }
    const end = ends.get(to);
    if (end === undefined || this.drops(from, to, end.order.networkId)) return;
    this.#carry(ends, to, from, frames.flatMap(({ frame }) => end.talk.hear(frame)));
  }
}
