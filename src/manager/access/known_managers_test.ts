import assert from "node:assert/strict";
import { TestPlane } from "../cluster/testing/plane.ts";
import { KnownManagers, type RecordedManagers } from "./known_managers.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

Deno.test(
  "the list of managers comes from the state or from this host's record, whichever is newer",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const { state } = cluster.plane;
    const own = cluster.founded.nodeId;
    const worker = await cluster.member("host2");
    const record: RecordedManagers = {
      managers: [{ id: "new", address: "192.0.2.9:7443", keys: ["key"] }],
      incarnation: { generation: state.generation, id: state.incarnation },
    };
    const known = new KnownManagers(() => state, record);
    const managers = () => [own, "new", worker.id, "removed"].filter((id) => known.has(id));
    // A person has named a manager with `agent follow`.
    assert.deepEqual(managers(), [own, "new"]);
    known.record = { ...record, managersAt: state.revision };
    assert.deepEqual(managers(), [own]);
    // The managers were replaced while this one was away.
    const newer = { ...record, managersAt: state.revision + 1 };
    known.record = newer;
    assert.deepEqual(managers(), ["new"]);
    assert.equal(known.addressOf("new"), "192.0.2.9:7443");
    // A list from before a recovery does not count.
    known.record = { ...newer, incarnation: { generation: 0, id: "old" } };
    assert.deepEqual(managers(), [own]);
  },
);
