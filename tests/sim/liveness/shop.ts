/**
 * One client host behind a bad line, in simulated time. It runs the real `PeerWatch`, merge and choice of backends.
 *
 * `primary` and `standby` are the replicas of a database and the routers of a route. `idle` has neither role.
 *
 * @module
 */
import assert from "node:assert/strict";
import { HandClock } from "../../../src/base/testing/clock.ts";
import { PeerWatch } from "../../../src/host/liveness/mod.ts";
import { withLiveness } from "../../../src/host/offline/merge/liveness.ts";
import { chooseBackends, readinessIn } from "../../../src/protocol/mod.ts";
import { Prng } from "../esp/prng.ts";

const SERVERS = ["primary", "standby"];
const HOSTS = ["client", "idle", ...SERVERS];
const macOf = (id: string) => `02:00:00:00:00:0${HOSTS.indexOf(id)}`;

export const SIDES = ["near", "far"];
export const WITNESSES = ["standby", "idle", "relay", "leader"];

export class Shop {
  readonly clock = new HandClock();
  readonly prng: Prng;
  /** `loss` applies in each direction. */
  readonly line = { isUp: true, loss: 0, queueMs: 0 };
  /** The hosts that do not answer. */
  readonly dead = new Set<string>();
  /** All that the client has done: `reset HOST`, `refuse`, `write to HOST` and `route by HOST`. */
  readonly seen = new Set<string>();
  leaderRequests = 0;
  readonly #projection;
  readonly #sideOf;
  readonly #answers = { relay: 0, leader: 0 };
  #watch;
  #file = null;
  #drainedAtMs = 0;

  /** @param sides the hosts that are not on `side` */
  constructor(seed: number, side: string, sides = {}) {
    this.prng = new Prng(seed);
    this.#sideOf = (id) => id === "client" ? "near" : sides[id] ?? side;
    const endpoints = HOSTS.map((id) => (
      {
        id,
        nodeId: id,
        name: id,
        mac: macOf(id),
        ports: [],
        aliases: SERVERS.includes(id) ? ["db"] : [],
      }
    ));
    const routers = SERVERS.map((nodeId) => ({ nodeId, endpointId: nodeId }));
    const routes = [{ prefix: "192.168.7.0/24", endpointId: "primary", routers }];
    const hosts = HOSTS.map((nodeId, index) => ({ nodeId, index, site: this.#sideOf(nodeId) }));
    this.#projection = {
      node: { id: "client" },
      sites: { own: "near", nearOnly: [], hosts },
      networks: [{ id: "pos", name: "pos", endpoints, routes }],
      absent: [{ id: "standby", reason: "check-failed" }],
    };
    const ping = () => {
      this.#exchange("relay", () => this.#answers.relay++);
      this.clock.schedule(1_000, ping);
    };
    ping();
    this.restart();
    this.pass(2_100);
  }

  /** Replaces the agent's process. */
  restart(): void {
    const witness = (nodeId) => ({
      nodeId,
      side: this.#sideOf(nodeId),
      answers: this.#answers[nodeId],
    });
    const askLeader = () => {
      this.leaderRequests++;
      this.#exchange("leader", () => this.#answers.leader++);
    };
    const agent = {
      projection: () => this.#projection,
      line: { relays: () => [witness("relay")], leader: () => witness("leader"), askLeader },
      readinessChanged: () => this.#look(),
    };
    this.#watch?.close();
    this.#watch = new PeerWatch({
      clock: this.clock,
      logger: { info() {}, warn: (_, { reason }) => assert.fail(reason) },
      files: { read: () => this.#file, replace: (_, bytes) => this.#file = bytes },
      agent: () => agent,
      open: (_, onFrame) => ({
        keep() {},
        close() {},
        idleMs: () => 0,
        send: (_, frame) =>
          this.#exchange(
            HOSTS.find((id) => macOf(id) === frame.to),
            () => onFrame({ ...frame, kind: "reply" }),
          ),
      }),
    });
    this.#look();
    this.#watch.update();
  }

  pass(ms: number): void {
    this.clock.pass(ms);
  }

  dropOut(ms: number): void {
    this.line.isUp = false;
    this.pass(ms);
    this.line.isUp = true;
  }

  /** Kills the primary, and all witnesses but this one. */
  killPrimary(witness: string): void {
    for (const id of ["primary", ...WITNESSES]) if (id !== witness) this.dead.add(id);
  }

  #exchange(to: string, onAnswer: () => void): void {
    const passes = () => this.line.isUp && !this.prng.chance(this.line.loss);
    if (this.dead.has(to) || !passes()) return;
    const nowMs = this.clock.monotonicMs();
    this.#drainedAtMs = Math.max(this.#drainedAtMs, nowMs + 40 + this.line.queueMs);
    this.clock.schedule(this.#drainedAtMs - nowMs, () => passes() && onAnswer());
  }

  #look(): void {
    const merged = withLiveness(this.#projection, this.#watch.liveness);
    const readinessOf = readinessIn(merged);
    const backends = chooseBackends(SERVERS.map((id) => ({ id })), readinessOf, {
      failsClosed: true,
    });
    for (const id of SERVERS) if (readinessOf(id) === "lost") this.seen.add(`reset ${id}`);
    for (const { id } of backends) this.seen.add(`write to ${id}`);
    if (backends.length === 0) this.seen.add("refuse");
    this.seen.add(`route by ${merged.networks[0].routes[0].endpointId}`);
  }
}
