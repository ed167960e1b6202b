import assert from "node:assert/strict";
import { Level } from "../protocol/mod.ts";
import { checkupOf } from "./checkup.ts";
import { node } from "./testing/observation.ts";

const NEW = { agentVersion: "0.9.0", featureLevel: Level.applications, role: "worker" };
const OLD = { agentVersion: "0.8.0", featureLevel: Level.tenants, role: "worker" };

function keysLine(hosts, { encrypted = true } = {}) {
  const nodes = hosts.map((one, at) => node(at + 1, one));
  const networks = [{ name: "shop", encrypted, encryption: null }];
  return checkupOf({ nowMs: 0, nodes, networks }).find(({ subject }) => subject === "keys");
}

Deno.test("hosts before 0.9.0 get a note, which does not change the state of the keys", () => {
  const { notes: [note], ...line } = keysLine([NEW, OLD, OLD]);
  assert.deepEqual(line, keysLine([NEW, NEW, NEW]));
  assert.match(note.title, / on host2 and host3$/);
  assert.match(note.text, /the encrypted networks of these hosts/);
  assert.match(
    keysLine([{ ...OLD, role: "manager" }, NEW]).notes[0].text,
    /all encrypted networks/,
  );
});

Deno.test("older hosts get no note in a cluster that encrypts nothing", () => {
  assert.equal(keysLine([NEW, OLD], { encrypted: false }).notes, undefined);
  assert.equal(keysLine([NEW, { ...OLD, site: "home" }], { encrypted: false }).notes.length, 1);
});
