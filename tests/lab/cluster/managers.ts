/**
 * The common parts of tests with several managers: writers that repeat each request until it is acknowledged, the
 * search for the leader, and a check of each manager's disk.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { Logger } from "../../../src/base/mod.ts";
import { systemClock, systemRandom } from "../../../src/lib/sys/mod.ts";
import { ClusterMachine } from "../../../src/manager/cluster/mod.ts";
import type { Applied, ClusterState } from "../../../src/manager/state/mod.ts";
import { openStore } from "../../../src/manager/store/mod.ts";
import type { HostStatus } from "../../../src/model/mod.ts";
import type { EndpointView, ManagersView } from "../../../src/protocol/schema/mod.ts";
import { type ClusterHost, STATE_DIR } from "./cluster.ts";
import { pause, waitFor } from "./wait.ts";

const silent: Logger = {
  error: () => {},
  warn: () => {},
  info: () => {},
  debug: () => {},
  with: () => silent,
};

/** The manager's view of this host; null while its agent does not answer. */
export async function managerOf(host: ClusterHost): Promise<HostStatus["manager"]> {
  try {
    return (await host.socket.get<HostStatus>("/v1/self")).manager;
  } catch {
    return null;
  }
}

/** Waits until one of these hosts leads, and returns it. */
export function leaderOf(hosts: readonly ClusterHost[]): Promise<ClusterHost> {
  return waitFor("a leader", async () => {
    for (const host of hosts) if ((await managerOf(host))?.role === "leader") return host;
    return null;
  });
}

/** Waits until there are exactly this many voters, and each of them answers the leader and has the whole log. */
export function voters(hosts: readonly ClusterHost[], count: number): Promise<ManagersView> {
  return waitFor(`${count} voters`, async () => {
    const view = await (await leaderOf(hosts)).socket.get<ManagersView>("/v1/managers");
    const isWhole = ({ standing, heard }: ManagersView["items"][number]) =>
      heard && (standing === "leader" || standing === "voter");
    return view.items.length === count && view.items.every(isWhole) ? view : null;
  });
}

/**
 * Makes endpoints on the network `red`, one after the other, through a host's own socket. Each has its own
 * idempotency key, and is repeated until it is acknowledged.
 */
export class Writer {
  readonly acknowledged = new Map<string, EndpointView>();
  readonly #host: ClusterHost;
  readonly #name: string;
  readonly #done: Promise<void>;
  /** When each write was acknowledged, by `performance.now`. */
  readonly #timesMs: number[] = [];
  #active = true;

  constructor(host: ClusterHost, name: string, { pauseMs = 0 } = {}) {
    this.#host = host;
    this.#name = name;
    this.#done = this.#write(pauseMs);
    // `stop` reports the failure, unless something else fails first.
    this.#done.catch(() => {});
  }

  /** Waits until one more is acknowledged. */
  async goesOn(): Promise<void> {
    const before = this.acknowledged.size;
    await waitFor(`${this.#name}'s writes to go on`, () => this.acknowledged.size > before);
  }

  /** When a write is acknowledged that has begun after this call. The next answer may be on its way already. */
  newWriteAtMs(): Promise<number> {
    const second = this.#timesMs.length + 1;
    return waitFor(`a new write of ${this.#name}`, () => this.#timesMs[second]);
  }

  /** Resolves when the last one is acknowledged. */
  async stop(): Promise<void> {
    this.#active = false;
    await this.#done;
  }

  async #write(pauseMs: number): Promise<void> {
    for (let number = 0; this.#active; number++) {
      const key = `${this.#name}-${number}`;
      const headers = { "idempotency-key": key };
      const endpoint = await waitFor(`${key} to be acknowledged`, async () => {
        const path = "/v1/networks/red/endpoints";
        const answer = await this.#host.socket.request("POST", path, {}, headers);
        if (answer.status !== 201) throw new Error(JSON.stringify(answer.body));
        // The API's own tests compare its answers with their schemas.
        return answer.body as EndpointView;
      });
      this.acknowledged.set(key, endpoint);
      this.#timesMs.push(performance.now());
      if (pauseMs > 0) await pause(pauseMs);
    }
  }
}

/**
 * Stops all managers and reads their disks. Each must have every acknowledged write, and none twice. No agent runs
 * afterwards.
 */
export async function assertNothingLost(
  managers: readonly ClusterHost[],
  writers: readonly Writer[],
): Promise<void> {
  const acknowledged = writers.flatMap((writer) => [...writer.acknowledged]);
  await waitFor("all managers to have the whole log", async () => {
    const all = await Promise.all(managers.map(managerOf));
    const [first] = all;
    return first !== undefined && first !== null &&
      all.every((one) => one?.appliedIndex === first.lastIndex);
  });
  await Promise.all(managers.map((host) => host.killAgent("TERM")));
  for (const host of managers) {
    const state = await stateOnDisk(host);
    for (const [key, { id, ip }] of acknowledged) {
      assert.equal(state.endpoints.get(id)?.ip, ip, `${key} on ${host.name}`);
    }
    // Every key was sent until it was acknowledged, so any further endpoint was made twice.
    // The kept place of a workload that has ended has no name either, but no writer has made it.
    const made = [...state.endpoints.values()]
      .filter(({ name, kept }) => name === null && kept === undefined);
    assert.equal(made.length, acknowledged.length, `endpoints on ${host.name}`);
  }
}

/** The state that this manager's next start would find. Reads a copy. */
export async function stateOnDisk(host: Pick<ClusterHost, "lab">): Promise<ClusterState> {
  const directory = Deno.makeTempDirSync({ prefix: "agent-disk-" });
  try {
    const from = host.lab.path(`${STATE_DIR}/store`);
    for (const { name } of Deno.readDirSync(from)) {
      Deno.writeFileSync(`${directory}/${name}`, Deno.readFileSync(`${from}/${name}`));
    }
    const { nodeId } = JSON.parse(Deno.readTextFileSync(host.lab.path(`${STATE_DIR}/node.json`)));
    const machine = new ClusterMachine();
    const store = openStore<Applied>({
      directory,
      machine,
      memberId: nodeId,
      random: systemRandom,
      clock: systemClock,
      transport: { listen: () => {}, send: () => {}, setPeers: () => {} },
      logger: silent,
      onFailure: (error) => {
        throw error;
      },
    });
    await store.close();
    return machine.state;
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}
