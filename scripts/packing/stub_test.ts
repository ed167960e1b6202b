import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { StateLocation } from "../../src/lib/layout/mod.ts";

const [functions] = Deno.readTextFileSync(new URL("stub.sh", import.meta.url)).split(/^\{$/m);

/** The stub's functions, with `root` in the place of / and the test's user in the place of root. */
const stubIn = (root) =>
  `${functions.replaceAll(/\/(run|etc|var\/lib)\/agent/g, `${root}$&`)}
  id() { echo 0; }
  stat() {
    local format="$2" path
    shift 2
    for path; do
      case $path in ${root}/*) command stat -c "$format" "$path" ;; *) command stat -c "$format" ${root} ;; esac
    done | sed 's/${Deno.uid()}:/0:/'
  }`;

const link = (target) => `ln -s ${target} etc/agent/state-dir`;
const usual = link("$PWD/data/agent");
const CASES = [
  ["no link", ":", true],
  ["an absolute link", usual, true],
  ["a relative link", link("../../data/agent"), true],
  ["a missing target with a space", link('"$PWD/data/new one/agent"'), true],
  ["a linked parent", `ln -s data mnt; ${link("$PWD/mnt/agent")}`, true],
  ["a link in a shared directory", `${usual}; chmod 775 etc/agent`, false],
  ["a shared data partition", `${usual}; rmdir data/agent; chmod 1777 data`, false],
  [
    "a shared parent behind a link",
    `ln -s data/agent to; ${link("$PWD/to")}; chmod 757 data`,
    false,
  ],
  ["a loop", link("state-dir"), false],
];

for (const [name, prepare, isFollowed] of CASES) {
  Deno.test(`the stub and the program agree on the state directory: ${name}`, () => {
    const root = Deno.realPathSync(Deno.makeTempDirSync());
    try {
      const script = `umask 022; mkdir -p etc/agent data/agent; ${prepare}
        ${stubIn(root)}
        agent_find_state; printf %s "$state"`;
      const result = new Deno.Command("sh", { args: ["-c", script], cwd: root }).outputSync();
      const [found, error] = [result.stdout, result.stderr].map((b) => new TextDecoder().decode(b));
      const location = new StateLocation({ root, uid: Deno.uid(), isReadOnly: () => false });
      if (isFollowed) return assert.deepEqual([found, error], [location.find(), ""]);
      assert.throws(() => location.find(), /Refusing to follow/);
      assert.match(error, /refusing to follow/);
      assert.equal(result.code, 1);
    } finally {
      rmSync(root, { recursive: true });
    }
  });
}
