/** Earlier releases read these files after a downgrade, so their bytes must not change. */
import assert from "node:assert/strict";
import { decodeUtf8, encodeUtf8 } from "../base/mod.ts";
import { JsonFile, LIVENESS_FILE } from "./files/mod.ts";
import { LastAddresses } from "./identity/last_addresses.ts";
import { readSetting, writeSetting } from "./kubernetes/pod_files.ts";
import { encodeLiveness, readLiveness } from "./liveness/liveness_file.ts";
import { LastingNames } from "./names/lasting_names.ts";
import { StatementsFile } from "./offline/statements_file.ts";
import { FloorsFile } from "./paths/floors_file.ts";
import { readVerdicts, writeVerdicts } from "./readiness/verdicts_file.ts";
import { Leftovers } from "./trace/leftovers.ts";
import { UnsavedRecords } from "./workloads/unsaved_records.ts";

const logger = { debug() {}, warn() {} };

/** Has only the verb of its kind: `write` syncs to disk, and `replace` does not. */
function directory(verb: "write" | "replace", texts: Record<string, string> = {}) {
  return {
    texts,
    read: (name: string) => name in texts ? encodeUtf8(texts[name]) : null,
    [verb]: (name: string, bytes: Uint8Array) => void (texts[name] = decodeUtf8(bytes)),
    remove: (name: string) => void delete texts[name],
  };
}

const statements = (files) =>
  new StatementsFile({
    files,
    name: "peer_keys.json",
    subject: "keys",
    bootId: "b",
    isStatement: (value) => typeof value === "string",
    logger,
  });
const podSetting = { configDirectory: "/etc/cni", pluginDirectory: null, prefix: null };

/** Files whose readers take a missing or damaged one as `empty`. */
const tolerant = [{
  name: "paths.json",
  verb: "replace",
  text: '{"v":1,"floors":{"a":7}}',
  write: (files) => new FloorsFile(files).write({ a: 7 }),
  read: (files) => new FloorsFile(files).read(),
  value: { a: 7 },
  empty: {},
}, {
  name: "readiness.json",
  verb: "replace",
  text: '{"v":1,"unready":[],"verdicts":[{"endpointId":"e"}]}',
  write: (files) => writeVerdicts(files, [{ endpointId: "e" }]),
  read: readVerdicts,
  value: [{ endpointId: "e" }],
  empty: [],
}, {
  name: "attachments.json",
  verb: "replace",
  text: '{"v":1,"changes":[["a",null]]}',
  write: (files) => new UnsavedRecords(files).write(new Map([["a", null]])),
  read: (files) => [...new UnsavedRecords(files).read()],
  value: [["a", null]],
  empty: [],
}, {
  name: "peer_keys.json",
  verb: "replace",
  text: '{"v":1,"bootId":"b","incarnation":"i","peers":{"p":"key"}}\n',
  write: (files) => statements(files).write("i", new Map([["p", "key"]])),
  read: (files) => [...statements(files).read("i")],
  value: [["p", "key"]],
  empty: [],
}, {
  name: "liveness.json",
  verb: "replace",
  text:
    '{"unreachable":["a"],"unheard":["b"],"unfit":["c"],"takeovers":[],"verdicts":[["a","dead"]]}',
  write: (files) =>
    new JsonFile(files, LIVENESS_FILE).tryWrite(encodeLiveness({
      liveness: { unreachable: ["a"], unheard: ["b"], unfit: ["c"], takeovers: [] },
      verdicts: new Map([["a", "dead"]]),
    })),
  read: (files) => [...readLiveness(new JsonFile(files, LIVENESS_FILE)).verdicts],
  value: [["a", "dead"]],
  empty: [],
}, {
  name: "manager-addresses.json",
  verb: "write",
  text: '{"m:7443":"192.0.2.1:7443"}',
  write: (files) => new LastAddresses(files, logger).keep("m:7443", "192.0.2.1:7443"),
  read: (files) => new LastAddresses(files, logger).recall("m:7443"),
  value: "192.0.2.1:7443",
  empty: undefined,
}];

for (const { name, verb, text, write, read, value, empty } of tolerant) {
  Deno.test(`${name} has its released bytes, and no fault of it stops the agent`, () => {
    const files = directory(verb);
    assert.deepEqual(read(files), empty);
    write(files);
    assert.deepEqual(files.texts, { [name]: text });
    assert.deepEqual(read(files), value);

    const newer = text.includes('"v":1') ? [text.replace('"v":1', '"v":2')] : [];
    for (const unusable of ["", "null", "7", text.slice(0, 12), ...newer]) {
      assert.deepEqual(read(directory(verb, { [name]: unusable })), empty, unusable);
    }
    const fail = () => assert.fail("the disk fails");
    const broken = { read: fail, [verb]: fail, remove: fail };
    assert.deepEqual(read(broken), empty);
    write(broken);
  });
}

Deno.test("a file with nothing to keep is removed, even a damaged one", () => {
  const files = directory("replace", {
    "attachments.json": "{",
    "readiness.json": "{",
    "peer_keys.json": "{",
  });
  const records = new UnsavedRecords(files);
  assert(records.write(records.read()));
  writeVerdicts(files, []);
  assert(statements(files).write("i", new Map()));
  assert.deepEqual(files.texts, {});
});

Deno.test("the tables of traces are on record while they exist, and a sweep removes a damaged record", () => {
  const files = directory("replace");
  const forget = new Leftovers(files).note({ location: "host", table: { name: "t" } });
  const [name] = Object.keys(files.texts);
  assert.equal(files.texts[name], '[{"location":"host","table":{"name":"t"}}]');
  forget();
  assert.deepEqual(files.texts, {});

  for (const [damaged, error] of [["[", SyntaxError], ["null", TypeError]]) {
    files.texts[name] = damaged;
    assert.throws(() => new Leftovers(files).sweep({}), error);
    assert.deepEqual(files.texts, {});
  }
});

Deno.test("kubernetes.json has its released bytes, and a damaged or newer one is refused", () => {
  const files = directory("write");
  assert.equal(readSetting(files), null);
  writeSetting(files, podSetting);
  assert.deepEqual(files.texts, {
    "kubernetes.json":
      '{"v":1,"configDirectory":"/etc/cni","pluginDirectory":null,"prefix":null}\n',
  });
  assert.deepEqual(readSetting(files), podSetting);
  for (const [text, error] of [["{", /damaged/], ["null", /damaged/], ['{"v":2}', /newer/]]) {
    assert.throws(() => readSetting(directory("write", { "kubernetes.json": text })), error);
  }
  assert.throws(() => readSetting({ read: () => assert.fail("no descriptor") }), /no descriptor/);
});

Deno.test("names.json and border.json have their released bytes", () => {
  const files = directory("replace");
  const server = { update() {}, former: { save: () => [] } };
  const names = new LastingNames({ files, server, logger, clock: {} });
  names.update({ networks: [{ id: "n", egress: "deny", endpoints: [], secret: "s" }] }, []);
  names.borderFile.tryWrite({ v: 1, names: [], counts: [] });
  assert.deepEqual(files.texts, {
    "border.json": '{"v":1,"names":[],"counts":[]}',
    "names.json":
      '{"networks":[{"id":"n","egress":"deny","endpoints":[]}],"absent":[],"local":[],"former":[]}',
  });
});
