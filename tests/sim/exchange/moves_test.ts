/** A host of an encrypted pair moves, and each of the two loses the leader at any step of that. No broadcast arrives. */
import assert from "node:assert/strict";
import { concatBytes, newId } from "../../../src/base/mod.ts";
import { HandClock } from "../../../src/base/testing/clock.ts";
import { BootKeys } from "../../../src/host/keys/boot_keys.ts";
import { DesiredState } from "../../../src/host/offline/mod.ts";
import { buildIpsec } from "../../../src/kernel/build/build_ipsec.ts";
import { epochsWithPeer, outboundEpoch } from "../../../src/lib/esp/mod.ts";
import { reachIn } from "../../../src/protocol/mod.ts";
import { Prng } from "../esp/prng.ts";
import { newNodeKey } from "./host.ts";
import { Leader, NETWORK } from "./leader.ts";

const NEW_ADDRESS = "192.0.2.101";
const STEP_MS = 100;

function memoryFiles() {
  const all = new Map();
  const write = (name, bytes) => void all.set(name, bytes);
  return {
    write,
    replace: write,
    read: (name) => all.get(name) ?? null,
    size: (name) => all.get(name)?.length ?? null,
    append: (name, bytes) => write(name, concatBytes(all.get(name), bytes)) ?? "appended",
    remove: (name) => void all.delete(name),
  };
}

/** The real desired state, exchanges and boot keys. As in the kernel, an SA ends when one of its two addresses changes. */
class Member {
  addresses = { change: null, vtepAddress: "" };
  listener = null;
  /** Each with its addresses and its key. */
  sas = new Set();
  sending = null;
  #installed = new Set();
  #wanted = null;
  #overlay = {
    status: { encryption: new Map() },
    settled: () => Promise.resolve(),
    setDesired: (projection) => void (this.#wanted = projection),
  };

  constructor({ clock, random, leader, wire }, index) {
    const [nodeKey, runFiles] = [newNodeKey(), memoryFiles()];
    const nodeId = this.nodeId = newId(random);
    const vtepAddress = this.addresses.vtepAddress = `192.0.2.${index}`;
    leader.add({ nodeId, index, vtepAddress, nodeKey: nodeKey.hash });
    this.leader = leader;
    this.boot = { kernel: "boot", text: "boot.1" };
    const logger = { info() {}, warn: assert.fail, error: assert.fail };
    const ports = { clock, random, logger, boot: this.boot };
    this.keys = new BootKeys({ ...ports, files: runFiles, firstReportNumber: 1 });
    const places = { uses: new Map(), spares: [], localEndpoints: () => [] };
    this.desired = new DesiredState({
      ...ports,
      runFiles,
      files: memoryFiles(),
      bootKeys: this.keys,
      addresses: this.addresses,
      overlay: this.#overlay,
      datagrams: {
        listen: (_address, listener) => {
          this.listener = listener;
          return () => this.listener = null;
        },
        send: (bytes, { host }) => wire.push({ bytes, from: this.addresses.vtepAddress, to: host }),
      },
    }, {
      identity: {
        readTls: () => ({ identity: { privateKeyPem: nodeKey.privateKey } }),
        readPending: () => null,
        readKeyLinks: () => [],
      },
      store: { mark() {} },
      places: () => ({ ...places, projectionChanged() {}, peersConfirmed() {} }),
      isRefused: () => false,
    });
    this.desired.connection.setStream("up");
  }

  report() {
    if (!this.desired.connection.isConnected) return;
    const { number, bootKey } = this.keys.nextReport();
    const status = this.keys.pair && this.#overlay.status.encryption.get(NETWORK);
    this.leader.take(this.nodeId, bootKey?.publicKey ?? null, status ?? null);
    this.keys.answered(number, { seenBefore: 0 });
  }

  hearLeader() {
    if (!this.desired.connection.isConnected) return;
    const projection = this.leader.project(this.nodeId);
    const [network] = projection.networks;
    network.signers = network.encryption.holders;
    this.desired.take(projection, 0);
    this.reconcile();
  }

  reconcile() {
    const projection = this.#wanted;
    if (projection === null) return;
    this.#wanted = null;
    const { node } = projection;
    const keys = buildIpsec(projection, reachIn(projection)).encryptions.get(NETWORK);
    const [[peer], epochs] = [keys.peers, keys.epochs.map(({ epoch }) => epoch)];
    const mayInstall = this.keys.pair !== null && this.keys.has(node.bootKey);
    const before = this.sas;
    this.sas = new Set();
    const make = (epoch, from, to) => {
      const key = `${epoch} ${from.bootKey} ${to.bootKey}`;
      const sa = `${from.vtepAddress} ${to.vtepAddress} ${key}`;
      if (!before.has(sa) && (!mayInstall || this.#installed.has(key))) return null;
      this.#installed.add(key);
      this.sas.add(sa);
      return sa;
    };
    const outbound = new Map();
    const ofPair = epochsWithPeer(epochs, peer?.borrowed?.epoch);
    for (const epoch of peer?.bootKey ? ofPair : []) {
      make(epoch, peer, node);
      const sa = make(epoch, node, peer);
      if (sa !== null) outbound.set(epoch, sa);
    }
    this.sending = outbound.get(outboundEpoch(ofPair, [...outbound.keys()], peer?.receives ?? []));
    const status = { installed: epochs.toReversed(), upTo: mayInstall ? keys.upTo : 0 };
    this.#overlay.status = { projection, encryption: new Map([[NETWORK, status]]) };
    this.desired.peers.changed();
  }

  reaches({ addresses, sas }) {
    return sas.has(this.sending) &&
      this.sending.startsWith(`${this.addresses.vtepAddress} ${addresses.vtepAddress} `);
  }
}

/** Two hosts with a leader, whose pair is open. */
function openPair() {
  const [clock, random, wire] = [new HandClock(), new Prng(1), []];
  const leader = new Leader(random);
  const both = [1, 2].map((index) => new Member({ clock, random, leader, wire }, index));
  const [mover, peer] = both;
  const talk = () => mover.reaches(peer) && peer.reaches(mover);
  const settle = () => {
    for (let round = 0; round < 4; round++) {
      for (const one of both) one.report();
      for (const one of both) one.hearLeader();
    }
  };
  const exchange = async () => {
    for (let passedMs = 0; passedMs < (talk() ? 4_000 : 20_000); passedMs += STEP_MS) {
      clock.pass(STEP_MS);
      for (let turn = 0; turn < 10; turn++) await Promise.resolve();
      for (const { bytes, from, to } of wire.splice(0)) {
        both.find(({ addresses }) => addresses.vtepAddress === to)?.listener?.(bytes, from);
      }
      for (const one of both) one.reconcile();
    }
  };
  settle();
  assert(talk(), "the pair is open at first");
  return { leader, both, mover, talk, settle, exchange };
}

/** @param heard for the host that moves and for its peer: how many steps of the move it hears of */
async function opensAfterMove(order, heard) {
  const { leader, both, mover, talk, settle, exchange } = openPair();
  mover.addresses.vtepAddress = NEW_ADDRESS;
  if (order.includes("key")) mover.boot.text = "boot.2";
  mover.hearLeader();
  const steps = {
    key: () => mover.report(),
    address: () => leader.move(mover.nodeId, NEW_ADDRESS),
    epoch: () => leader.rotate(),
    reports: settle,
  };
  for (const [done, step] of [...order, "reports", "reports"].entries()) {
    both.forEach((one, at) => heard[at] === done && one.desired.connection.setStream("down"));
    steps[step]();
    for (const one of both) one.hearLeader();
  }
  await exchange();
  return talk();
}

// A worker with a new lease has a new boot id, and so a new key. A manager and `agent advertise` keep theirs.
for (
  const order of [["key", "address", "epoch"], ["address", "key", "epoch"], ["address", "epoch"]]
) {
  Deno.test(`moves: a pair opens wherever the leader is lost among ${order.join(", ")}`, async () => {
    const cuts = [...order.keys(), order.length, order.length + 1, Infinity];
    const closed = [];
    for (const heard of cuts.flatMap((mover) => cuts.map((peer) => [mover, peer]))) {
      if (!await opensAfterMove(order, heard)) closed.push(heard.join(" and "));
    }
    assert.deepEqual(closed, []);
  });
}

Deno.test("moves: the pair stays open while a leader that is back commits the key, and then the address", async () => {
  const { leader, both, mover, talk, settle, exchange } = openPair();
  for (const one of both) one.desired.connection.setStream("down");
  mover.addresses.vtepAddress = NEW_ADDRESS;
  await exchange();
  for (const one of both) one.desired.connection.setStream("up");
  settle();
  assert(talk());
  leader.move(mover.nodeId, NEW_ADDRESS);
  mover.hearLeader();
  assert(talk(), "the host waits for its peer's next report");
  settle();
  assert(talk() && both.every(({ desired }) => desired.peers.word.keys.size === 0));
});
