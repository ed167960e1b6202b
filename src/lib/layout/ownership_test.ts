import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { weakPartOf } from "./ownership.ts";

const CASES = [
  ["a private path", ":", "data/agent", null],
  ["a parent that a group can write", "chmod 775 data", "data/agent", "data"],
  ["such a parent behind a link", "chmod 775 data; ln -s data/agent to", "to/file", "data"],
  ["a file that all can write", "chmod 666 data/agent/file", "data/agent/file", "data/agent/file"],
  ["a sticky parent", "chmod 1777 data", "data/agent", null],
  ["a link to a sticky parent", "chmod 1777 data; ln -s data to", "to/agent", null],
  ["a missing entry of a sticky parent", "chmod 1777 data", "data/other", "data"],
  ["a sticky directory itself", "chmod 1777 data", "data", "data"],
  ["a loop", "ln -s to to", "to", "to"],
];

for (const [name, prepare, path, expected] of CASES) {
  Deno.test(`the entry that another user can change is found: ${name}`, () => {
    const root = Deno.realPathSync(Deno.makeTempDirSync());
    try {
      const script = `umask 022; mkdir -p data/agent; : >data/agent/file; ${prepare}`;
      assert(new Deno.Command("sh", { args: ["-ec", script], cwd: root }).outputSync().success);
      const trust = { root, isTrusted: () => true, allowsSticky: true };
      const weak = expected && `${root}/${expected}`;
      assert.equal(weakPartOf(`${root}/${path}`, trust), weak);
      const [top] = path.split("/");
      const distrust = { ...trust, isTrusted: () => false };
      assert.equal(weakPartOf(`${root}/${path}`, distrust), `${root}/${top}`);
    } finally {
      rmSync(root, { recursive: true });
    }
  });
}
