import assert from "node:assert/strict";
import type { NetworkView } from "../../../src/protocol/schema/mod.ts";
import { type Call, isLinearizable, type Operation } from "../../sim/raft/history.ts";
import type { ClusterHost } from "./cluster.ts";
import { pause, waitFor } from "./wait.ts";

const REGISTER = "register";
/** Pause between two operations of a client. The search for an order takes too long with too many operations. */
const PAUSE_MS = 40;

/**
 * One client on each host reads and changes a register, which is a label of a network, through the host's own
 * socket. It records each answer with its time, while the test disturbs the managers.
 */
export class Historian {
  readonly #calls: Call[] = [];
  readonly #clients: readonly Promise<void>[];
  #now = 0;
  #active = true;

  private constructor(hosts: readonly ClusterHost[], made: NetworkView) {
    this.#read(made, ++this.#now, hosts[0]?.name ?? "");
    this.#clients = hosts.map((host) => this.#run(host));
  }

  /** Makes the register and starts the clients. */
  static async start(hosts: readonly ClusterHost[]): Promise<Historian> {
    const [first] = hosts;
    assert(first !== undefined);
    return new Historian(hosts, await first.createNetwork(REGISTER, { labels: { value: "" } }));
  }

  /** Number of answered operations. */
  get answered(): number {
    return this.#calls.filter(({ ended }) => ended !== Infinity).length;
  }

  /** Waits until this many more operations are answered. */
  async goesOn(more = 20): Promise<void> {
    const before = this.answered;
    await waitFor(`${more} more operations`, () => this.answered >= before + more);
  }

  /** Ends the clients, and asserts that some order of the operations explains all answers. */
  async stop(): Promise<void> {
    this.#active = false;
    await Promise.all(this.#clients);
    assert(isLinearizable(this.#calls), this.#calls.map((call) => JSON.stringify(call)).join("\n"));
  }

  async #run(host: ClusterHost): Promise<void> {
    let revision: number | null = null;
    for (let number = 0; this.#active; number++) {
      const began = ++this.#now;
      const draw = Math.random();
      if (draw < 0.5) revision = await this.#get(host, began) ?? revision;
      else {
        const expected: number | null = draw < 0.75 ? revision : null;
        revision = await this.#change(host, `${host.name}-${number}`, expected, began) ?? revision;
      }
      await pause(PAUSE_MS);
    }
  }

  async #get(host: ClusterHost, began: number): Promise<number | null> {
    const answer = await host.socket.request("GET", `/v1/networks/${REGISTER}`).catch(() => null);
    // A read without an answer has no effect on the history.
    if (answer?.status !== 200) return null;
    return this.#read(answer.body as NetworkView, began, host.name);
  }

  #read({ labels, revision }: NetworkView, began: number, client: string): number {
    const seen = { value: labels.value ?? "", revision };
    this.#record({ kind: "read", seen }, began, client);
    return revision;
  }

  /** Changes the register if it has the expected revision; null: in any case. */
  async #change(
    host: ClusterHost,
    value: string,
    expected: number | null,
    began: number,
  ): Promise<number | null> {
    const headers = expected === null ? {} : { "if-match": `"${expected}"` };
    const patch = { labels: { value } };
    const answer = await host.socket.request("PATCH", `/v1/networks/${REGISTER}`, patch, headers)
      .catch(() => null);
    const operation = (result: number | "mismatch" | null): Operation =>
      expected === null
        ? { kind: "write", value, revision: typeof result === "number" ? result : null }
        : { kind: "swap", expected, value, result };
    if (answer?.status === 200) {
      const { revision } = answer.body as NetworkView;
      this.#record(operation(revision), began, host.name);
      return revision;
    }
    if (answer?.status === 412) {
      // Without an expected revision, this means that a different change came in between. Nothing was done.
      if (expected !== null) this.#record(operation("mismatch"), began, host.name);
      return null;
    }
    // It may have been done, or be done later.
    this.#calls.push({ client: host.name, operation: operation(null), began, ended: Infinity });
    return null;
  }

  #record(operation: Operation, began: number, client: string): void {
    this.#calls.push({ client, operation, began, ended: ++this.#now });
  }
}
