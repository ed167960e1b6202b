import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { StateLocation } from "./state_location.ts";

/** A machine in a directory, whose root is the user of the test. */
function machine(...readOnly) {
  const root = Deno.realPathSync(Deno.makeTempDirSync());
  const isReadOnly = (path) => readOnly.some((one) => path.startsWith(root + one));
  const [usual, data, other] = ["/var/lib/agent", "/data/agent", "/other"].map((one) => root + one);
  const make = (path) => Deno.mkdirSync(path, { recursive: true, mode: 0o755 });
  make(data);
  return {
    ...{ root, usual, data, other },
    location: new StateLocation({ root, uid: Deno.uid(), isReadOnly }),
    join: (path) => (make(path), Deno.writeTextFileSync(`${path}/node.json`, "{}")),
    reboot: () => rmSync(`${root}/run`, { recursive: true, force: true }),
    [Symbol.dispose]: () => rmSync(root, { recursive: true }),
  };
}

Deno.test("a join names the state directory across reboots, until the host leaves", () => {
  using host = machine();
  const { location, usual, data, other } = host;
  assert.deepEqual(location.select(usual, "membership"), []);
  location.select(data, "membership");
  host.reboot();
  location.release(other);
  assert.equal(location.find(), data);
  location.release(data);
  assert.deepEqual([location.find(), existsSync(usual)], [usual, false]);
});

Deno.test("with a read-only root, the link is in the run directory", () => {
  using host = machine("/var", "/etc");
  const { location, root, data } = host;
  assert.deepEqual(location.select(data, "membership"), [`${root}/run/agent/state-dir`]);
  assert.equal(location.find(), data);
});

Deno.test("an installation names a directory that need not exist, and outlasts a membership", () => {
  using host = machine();
  const { location, usual, data, other } = host;
  location.select(data, "membership");
  location.select(other, "installation");
  assert.equal(location.find(), other);
  host.join(other);
  location.release(other);
  assert.deepEqual([location.uninstall(), location.find()], [[], other]);
  rmSync(other, { recursive: true });
  location.uninstall();
  assert.equal(location.find(), usual);
});

Deno.test("commands are never led away from a membership", () => {
  using host = machine();
  const { location, usual, data, other } = host;
  location.select(data, "membership");
  host.join(data);
  assert.throws(() => location.select(other, "installation"), /already has a membership/);
  assert.equal(location.find(), data);
  host.join(usual);
  assert.equal(location.find(), usual);
});

Deno.test("a place that other users can change is neither recorded nor followed", () => {
  for (const weak of ["/data", "/data/agent", "/var/lib/agent"]) {
    using host = machine();
    const { location, root, other } = host;
    Deno.symlinkSync("data/agent", other);
    location.select(other, "membership");
    Deno.chmodSync(root + weak, 0o775);
    assert.throws(() => location.find(), new RegExp(`Refusing.* can change ${root}${weak}\\.`));
  }
  using host = machine();
  Deno.chmodSync(`${host.root}/data`, 0o1777);
  assert.throws(() => host.location.select(host.data, "membership"), /other than root/);
  assert.equal(host.location.find(), host.usual);
});
