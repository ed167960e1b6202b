import assert from "node:assert/strict";
import { findRetiredWords } from "./retired_words.ts";

const root = new URL("../../", import.meta.url);
const read = (path: string) => Deno.readTextFileSync(new URL(path, root));
const documents = ["README.md", "CONTRIBUTING.md", "CHANGELOG.md", "tests/README.md"].concat(
  "tests/automatic-actions.md",
  "tests/security-claims.md",
  "tests/kernels/README.md",
  "tests/walk/README.md",
  filesIn("docs/"),
).filter((path) => path.endsWith(".md"));

/** A file of tests, and the quoted name of one of them. */
const NAMED_TEST = /`((?:src|tests)\/\S+\.ts)`[^"`]{0,40}"([^"]+)"/g;
/** These pages describe the source, in which a projection is one input of the desired state. */
const ABOUT_PROJECTIONS = /^(docs\/develop\/|tests\/security-claims)/;
/** Maximum length of the pages that are not generated, as `wc -w` counts. */
const MAX_WORDS = 88_000;

/** The paths of all files in a folder and below it. */
function filesIn(folder: string): string[] {
  return [...Deno.readDirSync(new URL(folder, root))].flatMap(({ name, isDirectory }) =>
    isDirectory ? filesIn(`${folder}${name}/`) : [`${folder}${name}`]
  );
}

/** The anchor of a heading, as GitHub makes it. */
function anchorOf(heading: string): string {
  return heading.toLowerCase().replaceAll(/[^\w\- ]/g, "").replaceAll(" ", "-");
}

/** Whether the text contains all parts of a name in their order. "…" separates the parts. */
function contains(text: string, name: string): boolean {
  let at = 0;
  return name.split("…").every((part) => (at = text.indexOf(part.trim(), at)) >= 0);
}

for (const document of documents) {
  Deno.test(`${document}: every link has a target`, () => {
    for (const [link, path, anchor] of read(document).matchAll(/\]\(([^):#]*)#?([^):]*)\)/g)) {
      const target = new URL(path === "" ? document : path ?? "", new URL(document, root));
      const text = Deno.readTextFileSync(path === "" ? new URL(document, root) : target);
      const anchors = [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading = ""]) =>
        anchorOf(heading)
      );
      assert(anchor === "" || anchors.includes(anchor ?? ""), link);
    }
  });
  Deno.test(`${document}: every test that it names exists`, () => {
    for (const [, path = "", name = ""] of read(document).matchAll(NAMED_TEST)) {
      assert(contains(read(path), name.replaceAll(/\s+/g, " ")), `${path} has the test "${name}"`);
    }
  });
  Deno.test(`${document}: every table has a header row`, () => {
    const tables = read(document).replaceAll(/```[^]*?```/g, "").match(/(^\|.*\n)+/gm) ?? [];
    assert.deepEqual(tables.filter((table) => !/^.*\n\|[-:| ]+\n/.test(table)), []);
  });
  Deno.test(`${document}: it has no retired word`, () => {
    const prose = read(document).replaceAll(NAMED_TEST, "").replaceAll(/\/v1[\w/]+/g, "");
    const text = ABOUT_PROJECTIONS.test(document) ? prose.replaceAll("projection", "") : prose;
    assert.deepEqual(findRetiredWords(text), []);
  });
}

Deno.test(`the manual has at most ${MAX_WORDS} words`, () => {
  const pages = documents.filter((path) => /^docs\/(?!reference\/(api|cli)\.md)/.test(path));
  const words = pages.flatMap((path) => read(path).match(/\S+/g) ?? []).length;
  assert(words <= MAX_WORDS, `${words} words`);
});

Deno.test("the performance page names no release or commit, and compares with none", () => {
  const version = /(?<![\d.])0\.\d+\.\d+|\b(?:version|release|agent) v?\d+\.\d+/;
  const commit = /\b(?=[a-f]*\d)[\da-f]{7,40}\b|--against/;
  const comparison = /\b(?:earlier|older|previous|last) (?:release|version|program|build)|†/;
  const lines = read("docs/reference/performance.md").split("\n");
  assert.deepEqual(
    lines.filter((line) => [version, commit, comparison].some((pattern) => pattern.test(line))),
    [],
  );
});

Deno.test("the pictures of the documents have less than 300 KB in all", () => {
  const folder = new URL("docs/pictures/", root);
  const sizes = [...Deno.readDirSync(folder)].map(({ name }) =>
    Deno.statSync(new URL(name, folder)).size
  );
  assert(sizes.reduce((sum, size) => sum + size) < 300_000, `${sizes}`);
});

Deno.test("the index of the manual lists every page", () => {
  const index = read("docs/README.md");
  for (const page of filesIn("docs/").filter((path) => path.endsWith(".md"))) {
    assert(page === "docs/README.md" || index.includes(`](${page.slice("docs/".length)})`), page);
  }
});

Deno.test("the reference of metrics names each one", () => {
  const source = filesIn("src/host/metrics/").filter((path) => path.endsWith("families.ts")).map(
    read,
  ).join("");
  const names = [...source.matchAll(/family\(\s*"(\w+)"/g)].map(([, name]) => name);
  assert(names.length > 30);
  assert.deepEqual(
    names.filter((name) => !read("docs/reference/metrics.md").includes(`\`${name}\``)),
    [],
  );
});

Deno.test("scripts/bench --help lists every benchmark", () => {
  const benchmarks = filesIn("tests/bench/").filter((path) => read(path).startsWith("// needs:"))
    .flatMap((path) => /^tests\/bench\/(\w+)(?<!_test)\.ts$/.exec(path)?.[1] ?? []);
  assert.deepEqual(read("tests/bench/help.txt").match(/(?<=^ {2})\w+/gm), benchmarks.sort());
});

Deno.test("the providers' examples open all ports of a site without their public rules", () => {
  const page = read("docs/start/cloud.md");
  for (const provider of ["Google Cloud", "Hetzner Cloud", "DigitalOcean"]) {
    const [, block] = new RegExp(`^\\*\\*${provider}[^]*?^\`\`\`\n([^]*?)^\`\`\``, "m").exec(page);
    const rules = block.split("\n").filter((line) => /SERVERS|tag:agent|source-tags/.test(line));
    const ranges = [...rules.join().matchAll(/(tcp|udp)(?::| --port |,ports:)(\d+)(?:-(\d+))?/g)];
    for (const [protocol, port] of [["tcp", 7443], ["udp", 7443], ["udp", 19998], ["udp", 19999]]) {
      const isOpen = ranges.some(([, one, first, last = first]) =>
        one === protocol && first <= port && port <= last
      );
      assert(isOpen, `${provider} opens ${protocol} ${port}`);
    }
  }
});
