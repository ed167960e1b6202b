import assert from "node:assert/strict";
import { choose } from "./prepare.ts";
import { parseRequest } from "./request.ts";
import { filesOfShard, leftOutBy } from "./sizes.ts";
import { RELEASES } from "./supplies.ts";
import { allTestFiles, usesOf } from "./test_files.ts";
import { planRuns } from "./test_plan.ts";

const FILES = Object.entries({
  "src/base/ip_test.ts": "",
  "src/host/pace_test.ts": "root",
  "tests/sim/raft_test.ts": "slow",
  "tests/e2e/join_test.ts": "root main",
  "tests/e2e/esp_test.ts": "root real-hosts",
  "tests/e2e/long_test.ts": "root by-name",
  "tests/e2e/both_test.ts": "root real-hosts by-name",
  "tests/service/boot_test.ts": "root",
}).map(([path, needs]) => ({ path, firstLine: `// needs: ${needs}` }));

const request = (line) =>
  parseRequest(line.split(" ").filter(Boolean), ["e2e", "service", "static"]);

function titles(line, failures) {
  const { files, includes } = choose(FILES, request(line), failures);
  return planRuns(files, new Set()).filter(includes).map(({ title }) => title).sort();
}

Deno.test("each size has its files", () => {
  assert.deepEqual(titles("quick"), ["unit src/base"]);
  assert.deepEqual(titles(""), ["e2e join", "unit src/base"]);
  assert.deepEqual(titles("rest"), ["e2e esp", "sim raft", "unit src/host, as root"]);
});

Deno.test("the runs of CI and the runs by name are all runs, each once", () => {
  assert.deepEqual(titles("service"), ["service boot"]);
  assert.deepEqual(titles("e2e by-name"), [
    "e2e both",
    "e2e both, real hosts (in the guest)",
    "e2e esp, real hosts (in the guest)",
    "e2e long",
  ]);
  assert.deepEqual(
    ["", "rest", "e2e by-name", "service"].flatMap((line) => titles(line)).sort(),
    titles("all"),
  );
});

Deno.test("a filter is a part of a path, or else of a test's name", () => {
  assert.deepEqual(titles("e2e long"), ["e2e long"]);
  assert.deepEqual(titles("e2e leader"), titles("e2e"));
  assert.equal(choose(FILES, request("e2e leader")).testName, "leader");
});

Deno.test("a path may be written as a shell completes it", () => {
  for (const path of ["src/base", "src/base/", "./src/base", `${Deno.cwd()}/src/base`]) {
    assert.deepEqual(titles(`quick ${path}`), ["unit src/base"], path);
  }
  assert.deepEqual(titles("rest ."), titles("rest"));
});

Deno.test("a path without tests is refused by name, and is not taken for a test's name", () => {
  for (
    const [line, message] of [
      ["quick src/host/discovery", /^src.host.discovery has no tests; to list/],
      ["quick ./src/bsae", /^src.bsae has no tests/],
      ["all docs/start", /^docs.start has no tests/],
      ["e2e jion_test.ts", /^jion_test.ts has no tests/],
      ["quick src/base/ip.ts", /its tests are in src.base.ip_test.ts$/],
      ["quick tests/e2e", /^"quick" has none of the tests in tests.e2e; .*test e2e tests.e2e$/],
      ["quick tests/", /test all tests.$/],
    ]
  ) assert.throws(() => titles(line), { message });
  assert.equal(choose(FILES, request("e2e /v1/networks")).testName, "/v1/networks");
});

Deno.test("only rest, all and the suite static have the static checks", () => {
  const lines = ["", "quick", "rest", "e2e", "all e2e", "all", "static"];
  const checked = lines.filter((line) => choose(FILES, request(line)).checks.length > 0);
  assert.deepEqual(checked, ["rest", "all", "static"]);
});

Deno.test("--failed chooses the noted runs of any size, and a size or a suite narrows them", () => {
  const failures = new Map([
    ["src/base/ip_test.ts", "not run"],
    ["tests/e2e/both_test.ts, real hosts", "failed"],
    ["tests/e2e/esp_test.ts", "not run"],
    ["tests/e2e/deleted_test.ts", "not run"],
    ["static: lint", "failed"],
  ]);
  const onRealHosts = "e2e both, real hosts (in the guest)";
  assert.deepEqual(titles("--failed", failures), [onRealHosts, "e2e esp", "unit src/base"]);
  assert.deepEqual(titles("e2e --failed", failures), [onRealHosts, "e2e esp"]);
  assert.deepEqual(titles("rest --failed", failures), ["e2e esp"]);
  const { checks, first } = choose(FILES, request("--failed"), failures);
  assert.deepEqual(checks, ["static: lint"]);
  assert.deepEqual([...first], ["tests/e2e/both_test.ts, real hosts", "static: lint"]);
});

Deno.test("a size says in two lines what it leaves out", () => {
  assert.deepEqual(leftOutBy(FILES, "rest"), [
    "Left out: 3 of 8 files (e2e 2, service 1).",
    "To run them: ./scripts/test SUITE, or ./scripts/test all",
  ]);
});

Deno.test("a shard counts the times of all jobs that run the same files", () => {
  const paths = ["tests/kernels/a_test.ts", "tests/e2e/b_test.ts", "tests/e2e/c_test.ts"];
  const files = paths.map((path) => ({ path, firstLine: "" }));
  const secondsOf = (job) => job.startsWith("kernels, ") ? 100 : 150;
  const shards = [1, 2].map((index) => filesOfShard(files, { index, count: 2 }, secondsOf));
  assert.deepEqual(shards, [files.slice(0, 1), files.slice(1)]);
});

Deno.test("the shards of this tree have each file once, and the static checks once", () => {
  const all = allTestFiles();
  for (const count of [1, 2, 7]) {
    const shards = Array.from(
      { length: count },
      (_, index) => choose(all, request(`all --shard ${index + 1}/${count}`)),
    );
    assert(shards.every(({ files }) => files.length > 0));
    const paths = shards.flatMap(({ files }) => files.map(({ path }) => path));
    assert.deepEqual(paths.sort(), all.map(({ path }) => path));
    assert.equal(shards.filter(({ checks }) => checks.length > 0).length, 1);
  }
});

Deno.test("the README's command needs no history, and only single commands beside the lab", () => {
  const uses = choose(allTestFiles(), request("")).files.flatMap(({ path }) => usesOf(path));
  const small = ["ipv6", "openssl", "ss", "ssh-keygen", "strace", "systemd-analyze"];
  assert.deepEqual(uses.filter((one) => !small.includes(one)), []);
});

Deno.test("a test of upgrades uses each release that it names", () => {
  const files = allTestFiles().filter(({ path }) => path.startsWith("tests/upgrade/"));
  for (const { path } of files) {
    const named = RELEASES.filter((commit) => Deno.readTextFileSync(path).includes(`"${commit}"`));
    assert.deepEqual(named.filter((commit) => !usesOf(path).includes(commit)), [], path);
  }
});

Deno.test("a file uses what the modules that it imports use", () => {
  const texts = {
    "tests/e2e/a_test.ts": '// needs: root\n// uses: groff\nimport {\n  b,\n} from "../lab/b.ts";',
    "tests/lab/b.ts": 'import { c } from "./c.ts";\nimport type { D } from "./d.ts";',
    "tests/lab/c.ts": '// uses: runtimes\nimport { b } from "./b.ts";',
    "tests/lab/d.ts": "// uses: dokcer",
  };
  const read = (path) => texts[path];
  assert.deepEqual(usesOf("tests/e2e/a_test.ts", read), ["groff", "runtimes"]);
  assert.throws(() => usesOf("tests/lab/d.ts", read), /dokcer": it is not one of/);
});

Deno.test("a wrong command line is refused with its cause", () => {
  for (const shard of ["0/2", "3/2", "2", "1/1000"]) {
    assert.throws(() => request(`all --shard ${shard}`), /is not K\/N/);
  }
  for (const minutes of ["0", "ten", "15m", "1e9", "99999"]) {
    assert.throws(() => request(`--stale ${minutes}`), /not a number of minutes/);
  }
  assert.throws(() => request("--stale 5 --failed"), /cannot be combined with --failed/);
  assert.throws(() => request("--save-passes --list"), /takes no other option/);
  assert.throws(() => request("e3e"), /no suite "e3e"/);
  assert.throws(() => request("--failed --continue"), /give only one/);
  assert.throws(() => request("e2e a b"), /second filter/);
  assert.throws(() => request("--form auto"), /none of self-extracting, compiled/);
  assert.throws(() => request("e2e --release sid"), /only the suites containers, apps/);
});
