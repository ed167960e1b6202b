import assert from "node:assert/strict";
import { checkLayers, type SourceFile } from "./layers.ts";

/** A graph as text: `file > imported, file2:type`, one file a line, and what it contains. */
function graph(lines: string, text = ""): SourceFile[] {
  return lines.trim().split("\n").map((line) => {
    const [path = "", targets = ""] = line.split(">").map((part) => part.trim());
    const imports = targets.split(",").map((part) => part.trim()).filter(Boolean).map((target) => {
      const [imported = "", kind] = target.split(":");
      return { path: imported, kind: kind === "type" ? "type" as const : "code" as const };
    });
    return { path, imports, text };
  });
}

const good: Record<string, string> = {
  "down the table":
    "src/manager/store/log.ts > src/lib/raft/mod.ts, src/base/mod.ts, src/manager/store/disk/seal.ts",
  "types where types are allowed":
    "src/clients/cli/api/client.ts > src/protocol/schema/mod.ts:type",
  "types of the model anywhere": "src/lib/netlink/a.ts > src/model/mod.ts:type",
  "the composition imports every folder":
    "src/agent.ts > src/clients/cli/mod.ts, src/lib/raft/mod.ts",
  "and its own folder":
    "src/agent/daemon.ts > src/lib/sys/mod.ts\nsrc/agent.ts > src/agent/daemon.ts",
  "main imports the composition": "main.ts > src/agent.ts",
  "a test of one half of the control plane with the other":
    "src/host/a_test.ts > src/manager/cluster/testing/plane.ts, src/manager/access/standing.ts",
  "a test on a real part":
    "src/manager/store/log_test.ts > src/lib/sys/mod.ts, src/manager/store/log.ts",
  "tests of whole hosts import anything":
    "tests/e2e/a_test.ts > src/lib/raft/log.ts, tests/lab/hosts.ts",
  "a cycle of types only":
    "src/lib/raft/a.ts > src/lib/raft/b.ts:type\nsrc/lib/raft/b.ts > src/lib/raft/a.ts",
  "data from outside src": "src/agent/version.ts > deno.json",
};

for (const [name, lines] of Object.entries(good)) {
  Deno.test(`may be: ${name}`, () => assert.deepEqual(checkLayers(graph(lines)), []));
}

const bad: [string, string, RegExp][] = [
  [
    "raft and state",
    "src/lib/raft/a.ts > src/manager/state/mod.ts",
    /raft may not import manager\/state/,
  ],
  [
    "a host and a manager",
    "src/host/a.ts > src/manager/state/mod.ts:type",
    /host and manager never import/,
  ],
  [
    "a client and a host",
    "src/clients/login/a.ts > src/host/mod.ts",
    /clients and host never import/,
  ],
  [
    "a manager and the kernel",
    "src/manager/cluster/a.ts > src/kernel/mod.ts",
    /only host and the composition/,
  ],
  [
    "a type is no excuse",
    "src/manager/state/a.ts > src/lib/raft/mod.ts:type",
    /state may not import lib\/raft/,
  ],
  [
    "base imports nothing",
    "src/base/a.ts > src/lib/netlink/mod.ts",
    /base may not import lib\/netlink/,
  ],
  ["past mod.ts", "src/lib/tls/a.ts > src/lib/ca/roots/root.ts", /entered through its mod.ts/],
  [
    "code where types are allowed",
    "src/clients/cli/a.ts > src/protocol/schema/mod.ts",
    /types only from protocol\/schema/,
  ],
  ["code in the model", "src/manager/state/a.ts > src/model/mod.ts", /types only from model/],
  ["a folder nobody knows", "src/utils/a.ts > src/base/mod.ts", /utils is not in the table/],
  [
    "the composition imported",
    "src/clients/cli/a.ts > src/agent.ts",
    /only main.ts imports the composition/,
  ],
  ["main does more", "main.ts > src/clients/cli/mod.ts", /main.ts imports the composition/],
  ["code on a test", "src/lib/ca/a.ts > src/lib/ca/testing/cluster.ts", /must not stand on tests/],
  [
    "a test past mod.ts",
    "src/lib/tls/a_test.ts > src/lib/ca/roots/root.ts",
    /entered through its mod.ts/,
  ],
  [
    "a test of another layer",
    "src/lib/raft/a_test.ts > src/health/mod.ts",
    /raft may not import health/,
  ],
  ["src on tests", "src/lib/tls/a.ts > tests/lab/hosts.ts", /nothing outside src/],
  [
    "a cycle of code",
    "src/lib/raft/a.ts > src/lib/raft/b.ts\nsrc/lib/raft/b.ts > src/lib/raft/c.ts\nsrc/lib/raft/c.ts > src/lib/raft/a.ts",
    /a cycle: src\/lib\/raft\/a.ts → src\/lib\/raft\/b.ts → src\/lib\/raft\/c.ts → src\/lib\/raft\/a.ts/,
  ],
];

for (const [name, lines, message] of bad) {
  Deno.test(`must not be: ${name}`, () => {
    const [violation, ...others] = checkLayers(graph(lines));
    assert.match(violation ?? "nothing was found", message);
    assert.deepEqual(others, []);
  });
}

Deno.test("privileged calls have one home each", () => {
  const check = (path: string, text: string) => checkLayers(graph(path, text)).length;
  assert.equal(check("src/lib/sys/libc.ts", 'Deno.dlopen("libc.so.6", {})'), 0);
  assert.equal(check("src/kernel/host.ts", 'Deno.dlopen("libc.so.6", {})'), 1);
  assert.equal(check("src/clients/cli/exit.ts", "Deno.exit(1)"), 0);
  assert.equal(check("src/clients/cli/run.ts", "Deno.exit(1)"), 1);
  assert.equal(check("src/clients/cli/run.ts", "process.exit(1)"), 1);
  assert.equal(
    check("src/clients/cli/run.ts", "Deno.exitCode = 1; // not Deno.exit(1)\n/* Deno.exit() */"),
    0,
  );
});

Deno.test("the parts of host have an order, and no circle of types", () => {
  const found = (lines: string) => checkLayers(graph(lines)).join();
  assert.equal(found("src/host/offline/a.ts > src/host/leader/b.ts"), "");
  assert.match(
    found("src/host/leader/b.ts > src/host/offline/mod.ts:type"),
    /leader is below offline/,
  );
  assert.match(found("src/host/report/a.ts > src/host/offline/b.ts"), /through its mod.ts/);
  assert.match(found("src/host/novel/a.ts > src/host/ports.ts"), /novel is in no table/);
  assert.match(
    found("src/host/keys/a.ts > src/host/keys/b.ts:type\nsrc/host/keys/b.ts > src/host/keys/a.ts"),
    /a cycle/,
  );
});

Deno.test("each folder of kernel has a row and an entry, and no files there form a circle of types", () => {
  const found = (lines: string) => checkLayers(graph(lines.replaceAll("~", "src/kernel"))).join();
  assert.equal(found("~/networks/a.ts > ~/filters/mod.ts"), "");
  assert.match(found("~/filters/a.ts > ~/networks/mod.ts:type"), /may not import kernel\/networks/);
  assert.match(found("~/rules/a.ts > ~/reconciler.ts:type"), /rules may not import kernel,/);
  assert.match(found("~/host_kernel.ts > ~/rules/table.ts"), /through its mod.ts/);
  assert.match(found("~/novel/a.ts > src/base/mod.ts"), /kernel\/novel needs a mod.ts, and a row/);
  assert.match(found("~/far/a.ts > ~/far/b.ts:type\n~/far/b.ts > ~/far/a.ts:type"), /a cycle/);
});
