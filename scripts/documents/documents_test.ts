import assert from "node:assert/strict";

const root = new URL("../../", import.meta.url);
const read = (path: string) => Deno.readTextFileSync(new URL(path, root));
const documents = ["README.md", "CONTRIBUTING.md", "CHANGELOG.md"].concat(
  filesIn("docs/"),
).filter((path) => path.endsWith(".md"));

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
    const named = /`((?:src|tests)\/\S+\.ts)`[^"`]{0,40}"([^"]+)"/g;
    for (const [, path = "", name = ""] of read(document).matchAll(named)) {
      assert(contains(read(path), name.replaceAll(/\s+/g, " ")), `${path} has the test "${name}"`);
    }
  });
}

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
