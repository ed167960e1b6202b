import assert from "node:assert/strict";
import {
  filesOf,
  planRuns,
  planRunsByName,
  readReport,
  runsByName,
  suiteOf,
  type TestRun,
} from "./test_plan.ts";

const run: TestRun = {
  suite: "unit",
  place: "host",
  hostKind: "bare",
  title: "unit",
  files: ["src/a_test.ts", "src/b_test.ts"],
};

const report = (...cases: string[]) =>
  `<?xml version="1.0"?><testsuites>${cases.join("")}</testsuites>`;
const testCase = (file: string, name: string, body: string) =>
  `<testcase name="${name}" classname="./${file}" time="0.001" line="1" col="6">${body}</testcase>`;
const good = testCase("src/a_test.ts", "a &lt;1&gt;", "\n");
const alsoGood = testCase("src/b_test.ts", "b", "");
const bad = testCase(
  "src/b_test.ts",
  "b",
  '<failure message="Uncaught">at &lt;skipped/&gt;</failure>',
);
const off = testCase("src/b_test.ts", "&quot;off&quot;", "<skipped/>");

Deno.test("each folder of tests is a suite, all beside the code is unit", () => {
  assert.equal(suiteOf("src/lib/raft/log_test.ts"), "unit");
  assert.equal(suiteOf("scripts/runner/test_plan_test.ts"), "unit");
  assert.equal(suiteOf("tests/e2e/join_test.ts"), "e2e");
});

Deno.test("the suite of servers runs only when it is named", () => {
  const files = [
    "tests/service/service_test.ts",
    "tests/e2e/join_test.ts",
    "src/base/addresses/ip_test.ts",
  ]
    .map((path) => ({ path, firstLine: "" }));
  const paths = (suite?: string) => filesOf(files, suite).map(({ path }) => path);
  assert.deepEqual(paths(), ["tests/e2e/join_test.ts", "src/base/addresses/ip_test.ts"]);
  assert.deepEqual(paths("service"), ["tests/service/service_test.ts"]);
});

Deno.test("a long file runs only when its suite is named", () => {
  const files = [
    { path: "tests/e2e/long_test.ts", firstLine: "// needs: root by-name" },
    { path: "tests/e2e/join_test.ts", firstLine: "// needs: root" },
  ];
  assert.deepEqual(filesOf(files, undefined), [files[1]]);
  assert.deepEqual(filesOf(files, "e2e"), files);
  const real = { path: "tests/e2e/esp_test.ts", firstLine: "// needs: root real-hosts" };
  assert.deepEqual(runsByName([...files, real]).map(({ what }) => what), [
    "tests/e2e/long_test.ts",
    "tests/e2e/esp_test.ts on real hosts",
  ]);
});

Deno.test("a file that needs what this kernel lacks is run in the guest", () => {
  const files = [
    { path: "tests/e2e/esp_test.ts", firstLine: "// needs: root esp netem" },
    { path: "tests/e2e/join_test.ts", firstLine: "// needs: root netns" },
    { path: "src/base/addresses/ip_test.ts", firstLine: 'import "x";' },
  ];
  assert.deepEqual(planRuns(files, new Set(["esp"])), [
    {
      suite: "unit",
      place: "host",
      hostKind: "bare",
      title: "unit",
      files: ["src/base/addresses/ip_test.ts"],
    },
    {
      suite: "e2e",
      place: "guest",
      hostKind: "bare",
      title: "e2e esp (in the guest)",
      files: ["tests/e2e/esp_test.ts"],
    },
    {
      suite: "e2e",
      place: "host",
      hostKind: "bare",
      title: "e2e join",
      files: ["tests/e2e/join_test.ts"],
    },
  ]);
  assert.equal(planRuns(files, new Set()).length, 3);
});

Deno.test("a file that needs real hosts, too, is run twice", () => {
  const file = { path: "tests/e2e/esp_test.ts", firstLine: "// needs: root netns real-hosts" };
  const runs = planRuns([file], new Set());
  assert.deepEqual(runs.map(({ title, place, hostKind }) => [title, place, hostKind]), [
    ["e2e esp", "host", "bare"],
    ["e2e esp, real hosts (in the guest)", "guest", "real"],
  ]);
});

Deno.test("an unknown need is an error, not a skip", () => {
  const file = { path: "tests/e2e/a_test.ts", firstLine: "// needs: root espp" };
  assert.throws(() => planRuns([file], new Set()), /"espp" is not one of/);
});

Deno.test("reports are read", async (t) => {
  const done = { status: 0, filtered: false };
  const rows: [
    string,
    string | undefined,
    typeof done,
    { passed: number; failed: number; problems: string[] },
  ][] = [
    ["all pass", report(good, alsoGood), done, { passed: 2, failed: 0, problems: [] }],
    ["one fails", report(good, bad), { ...done, status: 1 }, {
      passed: 1,
      failed: 1,
      problems: [],
    }],
    ["a file does not load", report(good), { ...done, status: 1 }, {
      passed: 1,
      failed: 0,
      problems: ["unit: deno test ended with status 1"],
    }],
    ["no report", undefined, { ...done, status: 125 }, {
      passed: 0,
      failed: 0,
      problems: ["unit: deno test ended with status 125"],
    }],
    ["not one test", report(), done, { passed: 0, failed: 0, problems: ["unit: no test ran"] }],
    ["one is switched off", report(good, alsoGood, off), done, {
      passed: 2,
      failed: 0,
      problems: ['src/b_test.ts: ""off"" is switched off'],
    }],
    ["ended badly after all passed", report(good, alsoGood), { ...done, status: 1 }, {
      passed: 2,
      failed: 0,
      problems: ["unit: deno test ended with status 1"],
    }],
    ["a filter leaves some out", report(good, off), { status: 0, filtered: true }, {
      passed: 1,
      failed: 0,
      problems: [],
    }],
  ];
  for (const [name, xml, outcome, expected] of rows) {
    await t.step(name, () => assert.deepEqual(readReport(xml, run, outcome), expected));
  }
});

Deno.test("the usual run and the runs by name are all of a suite, each once", () => {
  const files = ["root", "root by-name", "root real-hosts", "root real-hosts by-name"]
    .map((needs, n) => ({ path: `tests/e2e/file${n}_test.ts`, firstLine: `// needs: ${needs}` }));
  assert.deepEqual(planRunsByName(files, new Set()).map(({ title }) => title).sort(), [
    "e2e file1",
    "e2e file2, real hosts (in the guest)",
    "e2e file3",
    "e2e file3, real hosts (in the guest)",
  ]);
});
