import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { OtherServices } from "./other_services.ts";

const NETWORK = "etc/systemd/network/05-agent.network";
const NEEDRESTART = "etc/needrestart/conf.d/agent.conf";

function machine(...files) {
  const root = Deno.makeTempDirSync();
  const write = (path, text) => {
    Deno.mkdirSync(`${root}/${path.replace(/\/?[^/]+$/, "")}`, { recursive: true });
    Deno.writeTextFileSync(`${root}/${path}`, text);
  };
  for (const path of files) write(path, "theirs\n");
  const warnings = [];
  return {
    services: new OtherServices((line) => warnings.push(line), root),
    warnings,
    read: (path) => Deno.readTextFileSync(`${root}/${path}`),
    list: () => readdirSync(root, { recursive: true }).sort(),
    [Symbol.dispose]: () => Deno.removeSync(root, { recursive: true }),
  };
}

Deno.test("a host without networkd and without autolock gets no file", () => {
  using host = machine();
  host.services.excludeLinks();
  host.services.followAutolock({ isLockable: false });
  assert.deepEqual(host.list(), []);
});

Deno.test("needrestart skips the agent only while autolock is on", () => {
  using host = machine("etc/hostname");
  const before = host.list();
  host.services.followAutolock({ isLockable: true });
  assert.match(
    host.read(NEEDRESTART),
    /^\$nrconf\{override_rc\}\{qr\(\^agent\\\.service\$\)\} = 0;$/m,
  );
  host.services.followAutolock({ isLockable: false });
  assert.deepEqual(host.list(), before);
});

Deno.test("an administrator's files of the same names are neither replaced nor removed", () => {
  using host = machine("usr/lib/systemd/systemd-networkd", NETWORK, NEEDRESTART);
  host.services.excludeLinks();
  host.services.followAutolock({ isLockable: true });
  host.services.remove();
  assert.deepEqual([NETWORK, NEEDRESTART].map(host.read), ["theirs\n", "theirs\n"]);
});

Deno.test("a file that cannot be written causes a warning, and no failure", () => {
  using host = machine("etc/needrestart");
  host.services.followAutolock({ isLockable: true });
  assert.match(host.warnings.join(), /^Cannot update \/etc\/needrestart\/conf.d\/agent.conf: /);
});
