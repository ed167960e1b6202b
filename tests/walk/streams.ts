/**
 * Long-lived TCP connections that send one full-size segment at a time. A probe is a new connection, so it
 * negotiates the current MTU and misses what a change does to open connections.
 *
 * @module
 */
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import type { Endpoint, Party } from "./model.ts";
import { SECRET } from "./probes.ts";
import type { Walk } from "./walk.ts";

/** No probe uses this port, so the model need not know the rule that opens it. */
export const STREAM_PORT = "7/tcp";

interface Stream {
  readonly from: Party;
  readonly to: Endpoint;
  /** A file on the client's host, with a dot for each echo, followed by any error. */
  readonly log: string;
}

/** The streams among some workloads. Each workload is the client of one stream. */
export class Streams {
  readonly #walk: Walk;
  readonly #opened: Stream[] = [];

  constructor(walk: Walk) {
    this.#walk = walk;
  }

  /** Connects each endpoint to the next, unless it still has a stream. Then checks all streams. */
  async connect(ring: readonly Endpoint[]): Promise<void> {
    for (const [index, { party: from }] of ring.entries()) {
      if (this.#alive.some((one) => one.from === from)) continue;
      const to = ring[(index + 1) % ring.length];
      const stream = { from, to, log: `/run/${from.id}.echoes${this.#opened.length}` };
      Deno.writeTextFileSync(from.host.lab.path(stream.log), "");
      configure(stream);
      await this.#walk.sh(from.host, `kill -USR2 ${from.pid}  # opens ${describe(stream)}`);
      this.#opened.push(stream);
    }
    await this.check();
  }

  /** Asserts that the streams among these hosts make progress. From now on, those of encrypted networks carry the secret. */
  async check(hosts = this.#walk.model.hosts): Promise<void> {
    const streams = this.#alive.filter(({ from, to }) =>
      hosts.includes(from.host) && hosts.includes(to.party.host)
    );
    assert(streams.length > 0, "no stream is open, so the check proves nothing");
    await Promise.all(streams.map(async (stream) => {
      configure(stream);
      const read = () => Deno.readTextFileSync(stream.from.host.lab.path(stream.log));
      const error = () => read().replace(/^\.*/, "");
      // The next echo may be on its way already.
      const goal = read().length + 2;
      await waitFor(`echoes on ${describe(stream)}`, () => read().length >= goal || error() !== "");
      assert.equal(error(), "", `${describe(stream)} broke: ${error()}`);
    }));
    this.#walk.note(`# streams that carry data: ${streams.length}`);
  }

  /** Only the end of a workload may end a stream. */
  get #alive(): Stream[] {
    const { parties } = this.#walk.model;
    return this.#opened.filter(({ from, to }) =>
      parties.includes(from) && parties.includes(to.party)
    );
  }
}

/** `probe.py` reads this file before each segment. */
function configure({ from, to, log }: Stream): void {
  const path = from.host.lab.path(`/run/${from.id}.stream`);
  Deno.writeTextFileSync(
    `${path}.new`,
    `${to.ip} ${log} ${to.network.isEncrypted ? SECRET : "hello"}`,
  );
  Deno.renameSync(`${path}.new`, path);
}

const describe = ({ from, to }: Stream): string => `the stream from ${from.id} to ${to.party.id}`;
