import assert from "node:assert/strict";
import { HostsFiles } from "./hosts_files.ts";

const HEAD = "127.0.0.1\tlocalhost\n";

/** Runs a test with a data directory that has these hosts files, by hostname. */
async function withContainers(files, test) {
  const root = await Deno.makeTempDir();
  const pathOf = (name) => `${root}/containers/${name}/hosts`;
  try {
    await Deno.mkdir(`${root}/containers/never-started`, { recursive: true });
    for (const [name, lines] of Object.entries(files)) {
      await Deno.mkdir(`${root}/containers/${name}`);
      await Deno.writeTextFile(`${root}/containers/${name}/hostname`, `${name}\n`);
      await Deno.writeTextFile(pathOf(name), HEAD + lines);
    }
    await test({
      pathOf,
      start: () => new HostsFiles({ nowMs: Date.now }, () => Promise.resolve(root)),
      read: (name) => Deno.readTextFileSync(pathOf(name)).slice(HEAD.length),
    });
  } finally {
    await Deno.remove(root, { recursive: true });
  }
}

Deno.test("only the address that has joined is corrected, in the inode that the container has mounted", () =>
  withContainers(
    { web: "::ffff:10.64.0.2\tweb\nfd00::2\tweb\n", db: "::ffff:10.64.0.22\tdb\n" },
    async ({ start, read, pathOf }) => {
      const { ino } = Deno.statSync(pathOf("web"));
      await start().correct("10.64.0.2");
      assert.equal(read("web"), "10.64.0.2\tweb\nfd00::2\tweb\n");
      assert.equal(read("db"), "::ffff:10.64.0.22\tdb\n");
      assert.equal(Deno.statSync(pathOf("web")).ino, ino);
    },
  ));

Deno.test("a corrected line is removed with its endpoint, also by the next agent, and added hosts stay", async () => {
  const added = "10.64.0.2\twebsite\n";
  for (const agent of ["same", "next"]) {
    await withContainers(
      { web: `${added}::ffff:10.64.0.2\tweb.example.com web\n`, db: "10.64.0.2\tweb\n" },
      async ({ start, read }) => {
        const files = start();
        await files.correct("10.64.0.2");
        // dockerd asks again for each further network of the container.
        await files.correct("10.64.0.2");
        await (agent === "same" ? files : start()).remove("10.64.0.2");
        assert.deepEqual([read("web"), read("db")], [added, "10.64.0.2\tweb\n"], agent);
      },
    );
  }
});

Deno.test("a hosts file that its container has filled is left alone", () => {
  const lines = `::ffff:10.64.0.2\tweb\n${"#".repeat(2 ** 20)}`;
  return withContainers({ web: lines }, async ({ start, read }) => {
    await start().correct("10.64.0.2");
    assert.ok(read("web") === lines);
  });
});
