import assert from "node:assert/strict";
import { lastingProgram } from "./lasting_program.ts";

Deno.test("a program in a home directory is installed in a writable place", () => {
  const filesAt = (prefix) => ({ program: `${prefix}/bin/agent`, write() {} });
  const options = { prefix: "/usr/local", filesAt, version: "0.7.0", say() {} };
  const cases = [
    ["/var/home/core/agent", false, "/usr/local/bin/agent"],
    ["/var/roothome/agent", false, "/usr/local/bin/agent"],
    ["/home/core/agent", true, "/opt/bin/agent"],
    ["/data/bin/agent", true, "/data/bin/agent"],
  ];
  for (const [path, isFixed, expected] of cases) {
    assert.equal(lastingProgram(path, { ...options, isReadOnly: () => isFixed }), expected);
  }
});

Deno.test("a program that another user can replace is installed, or else reported", () => {
  const shared = Deno.makeTempDirSync();
  try {
    Deno.chmodSync(shared, 0o777);
    const said = [];
    const filesAt = (prefix) => ({ program: `${prefix}/bin/agent`, write() {} });
    const options = { filesAt, version: "0.8.0", say: (line) => said.push(line) };
    const lasting = (prefix) => lastingProgram(`${shared}/agent`, { ...options, prefix });
    assert.equal(lasting("/safe"), "/safe/bin/agent");
    assert.doesNotMatch(said.join(), /Warning/);
    lasting(shared);
    assert.match(said.at(-1), /^Warning: Users other than root can change/);
  } finally {
    Deno.removeSync(shared);
  }
});
