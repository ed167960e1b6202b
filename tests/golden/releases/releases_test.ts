// No check here looks at a date, so the recorded certificates and tokens may expire.
import assert from "node:assert/strict";
import { RELEASES } from "../../../scripts/runner/supplies.ts";
import { decodeUtf8, encodeUtf8, isId, present } from "../../../src/base/mod.ts";
import { keepingLogger } from "../../../src/base/testing/logger.ts";
import { readLogin } from "../../../src/clients/login/files.ts";
import { RunDirectory, StateFiles } from "../../../src/host/files/mod.ts";
import { BootKeys, checkCredentials, readCheckedRecord } from "../../../src/host/mod.ts";
import { AttachmentStore } from "../../../src/host/workloads/attachment_store.ts";
import { hashSecret, parseToken } from "../../../src/lib/ca/mod.ts";
import { systemClock as clock, systemRandom as random } from "../../../src/lib/sys/mod.ts";
import { openBackup, parseRecoveryKey, recoverAnyStore } from "../../../src/manager/cluster/mod.ts";
import type { ClusterState } from "../../../src/manager/state/mod.ts";
import { formatOf, type Recording, stateIn, unpack } from "./recordings.ts";

const LEVELS = { c7976cd: 2, a1c3dc2: 2, ab4493af: 8, "648144cf": 9, "529dc90d": 10, bc230115: 11, "9322af8d": 12, "75097bd5": 13, "34d4bf0b": 14, d7d01ab6: 15 };

/** The state has what the API of the release has said. */
function assertWhole(state: ClusterState, { objects, token }: Recording, level: number): void {
  const date = (timeMs: number) => new Date(timeMs).toISOString();
  const found = {
    networks: state.networks.values().map((one) => ({
      ...one,
      encrypted: one.keys !== null,
      createdAt: date(one.createdAtMs),
    })),
    endpoints: state.endpoints.values().map((one) => ({
      ...one,
      createdAt: date(one.createdAtMs),
    })),
    nodes: state.nodes.values().map((one) => ({
      ...one,
      ...one.facts,
      joinedAt: date(one.joinedAtMs),
    })),
    tokens: state.tokens.values().map((one) => ({
      ...one,
      createdAt: date(one.created.timeMs),
      expiresAt: date(one.created.timeMs + one.lifetimeMs),
    })),
  };
  for (const kind of ["networks", "endpoints", "nodes", "tokens"] as const) {
    const byId = new Map<unknown, object>([...found[kind]].map((one) => [one.id, one]));
    assert.ok(objects[kind].length > 0);
    assert.equal(byId.size, objects[kind].length, kind);
    for (const said of objects[kind]) assert.partialDeepStrictEqual(byId.get(said.id), said);
  }
  assert.equal(state.tokenBySecret(hashSecret(parseToken(token).secret))?.usesLeft, 1);
  assert.equal(state.generation, 1);
  assert.equal(state.level, level);
}

for (const release of RELEASES) {
  Deno.test(`the store of ${release} opens whole`, async () => {
    using recording = unpack(release);
    const state = await stateIn(`${recording.directory}/manager/store`);
    assertWhole(state, recording, LEVELS[release]);
    const isInternal = release === "c7976cd";
    assert.ok(state.networks.values().every(({ internal }) => internal === isInternal));
  });

  Deno.test(`the backup of ${release} opens whole`, async () => {
    using recording = unpack(release);
    const bytes = Deno.readFileSync(`${recording.directory}/backup`);
    assertWhole(await openBackup(bytes, parseRecoveryKey(recording.key), random), recording, LEVELS[release]);
  });

  Deno.test(`a manager of ${release} is recovered, and a dry run converts nothing`, async () => {
    using recording = unpack(release);
    const [from, to] = ["store", "store.new"].map((name) =>
      `${recording.directory}/manager/${name}`
    );
    assert.ok(from && to);
    const nodeId = String(recording.objects.nodes.find(({ role }) => role === "manager")?.id);
    const options = { from, nodeId, clock, random };
    const { kept, uncommitted } = await recoverAnyStore({ ...options, to: null }, to);
    assert.deepEqual([kept.networks, kept.endpoints, uncommitted], [3, 3, 1]);
    assert.equal(formatOf(from), release === "c7976cd" ? 2 : 4);
    await recoverAnyStore({ ...options, to }, to);
    assert.equal((await stateIn(to)).endpoints.size, 3);
  });

  Deno.test(`the identities and the attachments of ${release} open`, () => {
    using recording = unpack(release);
    for (const role of ["manager", "worker"]) {
      const stateDir = `${recording.directory}/${role}`;
      const [directories, files] = [{ stateDir, runDir: "/none" }, new StateFiles(stateDir)];
      const record = readCheckedRecord(directories, files);
      checkCredentials(directories, files, record);
      assert.equal(record.nodeId, recording.objects.nodes.find((node) => node.role === role)?.id);
      assert.deepEqual(record.managers.map(({ address }) => address), ["192.0.2.1:7443"]);
    }
    const store = new AttachmentStore(`${recording.directory}/worker/attachments.db`);
    const [attachment, ...others] = store.readAll();
    store.close();
    assert.deepEqual([attachment?.id, attachment?.phase, others], [
      recording.attachmentId,
      "present",
      [],
    ]);
    assert.deepEqual(attachment?.workload.target, { kind: "path", path: "/run/netns/web" });
    assert.deepEqual(
      attachment?.endpoints.map(({ endpointId }) => endpointId).sort(),
      recording.objects.endpoints.filter(({ name }) => name === "web").map(({ id }) => id).sort(),
    );
  });

  Deno.test(`in the same boot, the boot key of ${release} is ${release === "c7976cd" ? "replaced" : "kept"}`, () => {
    using recording = unpack(release);
    const files = new RunDirectory(`${recording.directory}/run`);
    const stored = () => JSON.parse(decodeUtf8(present(files.read("boot.key"), "the key")));
    const before = stored();
    const text = decodeUtf8(files.read("boot.id") ?? encodeUtf8(`${before.bootId}.drawn`));
    const boot = { text, renew: () => {} };
    const keys = new BootKeys({
      files,
      boot,
      firstReportNumber: 0,
      random,
      logger: keepingLogger([]),
    });
    assert.equal(keys.nextReport().number, before.reportNumber + 1);
    assert.equal(stored().privateKey === before.privateKey, release !== "c7976cd");
  });
}

// The first release had no logins.
for (const release of RELEASES.slice(1)) {
Deno.test(`the login of ${release} opens`, () => {
  using recording = unpack(release);
  const { leader, managers, trust } = readLogin(`${recording.directory}/login`);
  assert.deepEqual([leader, managers.length, isId(trust.clusterId)], ["192.0.2.1:7443", 1, true]);
});
}
