// needs:
/**
 * What it costs the leader to tell all members of one new endpoint: from the command until each stream has its
 * frames. The state and the streams are the leader's own. The log and TLS are left out.
 *
 * Usage: scripts/bench fan_out [--members N] [--networks N]
 *
 * @module
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { FrameDecoder, type Id } from "../../src/base/mod.ts";
import { systemClock as clock } from "../../src/lib/sys/mod.ts";
import { NodeStreams } from "../../src/manager/cluster/nodes/node_streams.ts";
import { StreamFrame } from "../../src/protocol/mod.ts";
import { CrowdState } from "./crowd.ts";
import { median } from "./statistics.ts";

const RUNS = 9;

const { values } = parseArgs({
  options: {
    members: { type: "string", default: "1000" },
    networks: { type: "string", default: "10" },
  },
});
const crowd = new CrowdState(Number(values.networks));
crowd.tell(Number(values.members) - 1);
const serving = new Set<Id>();
const streams = new NodeStreams({
  clock,
  state: () => crowd.state,
  stateTimeMs: () => crowd.state.timeMs,
  installed: () => crowd,
  serving: () => serving,
  onSent: () => {},
});

/** Reads the next projection of a member, and acknowledges it. Returns the number of bytes. */
async function receive(id: Id, reader: ReadableStreamDefaultReader<Uint8Array>): Promise<number> {
  const decoder = new FrameDecoder();
  for (let bytes = 0;;) {
    const { value } = await reader.read();
    assert(value !== undefined, "the stream is open");
    bytes += value.length;
    for (const { kind, header } of decoder.push(value)) {
      if (kind !== StreamFrame.projection || Number(header.part) + 1 !== header.parts) continue;
      streams.heard(id, String(header.digest));
      return bytes;
    }
  }
}

const readers = new Map<Id, ReadableStreamDefaultReader<Uint8Array>>();
for (const id of crowd.state.nodes.keys()) {
  const reader = streams.open(id, new AbortController().signal, "").getReader();
  await receive(id, reader);
  readers.set(id, reader);
}
const runs: { readonly ms: number; readonly mb: number }[] = [];
for (let run = 1; run <= RUNS; run++) {
  const beganMs = performance.now();
  crowd.addEndpoint(`new${run}`);
  await streams.refresh(readers.keys());
  const ms = performance.now() - beganMs;
  let mb = 0;
  for (const [id, reader] of readers) mb += await receive(id, reader) / 1e6;
  console.log(`endpoint ${run}: ${ms.toFixed(0)} ms, ${mb.toFixed(2)} MB`);
  runs.push({ ms, mb });
}
streams.close();
console.log(JSON.stringify({
  bench: "fan_out",
  members: readers.size,
  one_endpoint_ms: Math.round(median(runs.map(({ ms }) => ms))),
  one_endpoint_mb: Number(median(runs.map(({ mb }) => mb)).toFixed(2)),
}));
