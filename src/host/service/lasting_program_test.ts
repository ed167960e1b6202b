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
