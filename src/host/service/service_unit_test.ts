// uses: systemd-analyze
/**
 * Compares the unit's filters with what the source asks of the kernel. Only `src/lib/sys` can call the C library. What the
 * runtime and other programs call is not visible here: `tests/systemd` runs them under the real filters.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { unitText } from "./service_unit.ts";

const UNIT = unitText(["/usr/bin/agent"], { stateDir: "/var/lib/agent", runDir: "/run/agent" });
const SYS = new URL("../../lib/sys/", import.meta.url);
const SOURCE = readdirSync(SYS, { recursive: true })
  .filter((path) => path.endsWith(".ts") && !/_test\.ts$|testing\//.test(path))
  .map((path) => Deno.readTextFileSync(new URL(path, SYS)))
  .join("\n")
  .replace(/\/\*[^]*?\*\/|\/\/.*/g, "");

/** systemd's names for the flags of unshare(2) and setns(2). For the others, it is the rest of the flag's name. */
const NAMESPACE_NAMES = { NS: "mnt" };
/** Functions of glibc that make a forbidden system call of another name. */
const WRAPPERS = {
  adjtime: "clock_adjtime",
  ntp_adjtime: "clock_adjtime",
  ntp_gettime: "clock_adjtime",
  ntp_gettimex: "clock_adjtime",
};

function setting(name) {
  const lines = [...UNIT.matchAll(new RegExp(`^${name}=(.+)$`, "gm"))];
  assert.equal(lines.length, 1, `the unit sets ${name} once`);
  return lines[0][1].split(" ");
}

/** The distinct values of the pattern's group in the source. */
function found(pattern, text = SOURCE) {
  const values = [...new Set([...text.matchAll(pattern)].map(([, value]) => value))];
  assert.notEqual(values.length, 0, `the source has ${pattern}`);
  return values.toSorted();
}

Deno.test("the unit allows exactly the socket families that the source uses", () => {
  assert.deepEqual(found(/\b([AP]F_[A-Z0-9]+)\b/g), setting("RestrictAddressFamilies").toSorted());
  for (const family of found(/\blibc\.socket\(\s*([^,]+),/g)) {
    assert.match(family, /\bAF_|\bdomain$/, "a socket's family is given by name");
  }
});

Deno.test("the unit allows exactly the namespace types that the source uses", () => {
  const types = found(/\bCLONE_NEW([A-Z]+)\b/g).map((type) =>
    NAMESPACE_NAMES[type] ?? type.toLowerCase()
  );
  assert.deepEqual(types.toSorted(), setting("RestrictNamespaces").toSorted());
  for (const flags of found(/\blibc\.unshare\(\s*([^)]+)\)/g)) assert.match(flags, /^CLONE_/);
  for (const type of found(/\blibc\.setns\([^,]+,\s*([^)]+)\)/g)) {
    assert.match(type, /^CLONE_NEW/, "systemd refuses a setns that names no type");
  }
});

Deno.test("the source makes no system call that the unit forbids", () => {
  const [first, ...rest] = setting("SystemCallFilter");
  assert.match(first, /^~/, "the filter lists what it forbids");
  const listed = execFileSync("systemd-analyze", ["syscall-filter", first.slice(1), ...rest]);
  const forbidden = found(/^ +(\w+)$/gm, `${listed}`);
  const calls = [
    ...found(/(\w+): \{\s*parameters:/g),
    ...found(/\bname: "(\w+)",\s*parameters:/g),
    ...found(/\bSYS_(\w+)/g),
  ];
  assert(calls.includes("setns") && calls.includes("pidfd_open") && forbidden.includes("ptrace"));
  assert.deepEqual(calls.filter((name) => forbidden.includes(WRAPPERS[name] ?? name)), []);
  for (const number of found(/\blibc\.(?:syscall|openat2OffThread)\(\s*([^,]+),/g)) {
    assert.match(number, /\bSYS_/, "a system call's number is given by name");
  }
});

Deno.test("a forbidden system call does not kill the agent", () => {
  assert.deepEqual(setting("SystemCallErrorNumber"), ["EPERM"]);
});
