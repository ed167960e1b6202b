import assert from "node:assert/strict";
import { encodeUtf8 } from "../../base/mod.ts";
import { IncomingSnapshot } from "./incoming_snapshot.ts";
import { Recorder } from "./testing/store.ts";

Deno.test("a snapshot may begin again, outlasts older entries, and counts only when it is whole", () => {
  const machine = new Recorder();
  const incoming = new IncomingSnapshot(machine);
  const meta = { term: 1, index: 9, membership: { voters: ["a"], learners: [] } };
  const nothing = { chunks: [], snapshot: null, committed: [] };
  const chunk = (offset: number, text: string) => ({ meta, offset, data: encodeUtf8(text) });
  incoming.take({ ...nothing, chunks: [chunk(0, '["old",')] });
  incoming.take({ ...nothing, chunks: [chunk(0, '["a",')] });
  incoming.take({
    ...nothing,
    committed: [{ term: 1, index: 8, kind: "noop", data: encodeUtf8("") }],
  });
  assert.equal(machine.restored, 0);
  incoming.take({ ...nothing, chunks: [chunk(5, '"b"]')], snapshot: meta });
  assert.deepEqual(machine.entries, ["a", "b"]);
});
