import assert from "node:assert/strict";
import { testRandom as random } from "../../manager/cluster/testing/plane.ts";
import { RunDirectory } from "../files/mod.ts";
import { BootId } from "../mod.ts";

Deno.test("a boot id stays the same when the agent restarts, and changes with a reboot or a copy", () => {
  const root = Deno.makeTempDirSync({ prefix: "agent-boot-id-" });
  try {
    const files = new RunDirectory(`${root}/run`);
    const open = (kernel: string, of = files) => new BootId({ files: of, kernel, random }).text;
    const first = open("kernel-1");
    assert.match(first, /^kernel-1\.[a-z2-7]{26}$/);
    assert.equal(open("kernel-1"), first);
    assert.notEqual(open("kernel-1", new RunDirectory(`${root}/container`)), first);
    const copied = new BootId({ files, kernel: "kernel-1", random });
    copied.renew();
    assert.notEqual(copied.text, first);
    assert.equal(open("kernel-1"), copied.text);
    // The run directory may be on a disk and survive a reboot.
    assert.match(open("kernel-2"), /^kernel-2\./);
    Deno.mkdirSync(`${root}/full/boot.id.new`, { recursive: true });
    const full = new RunDirectory(`${root}/full`);
    assert.notEqual(open("kernel-2", full), open("kernel-2", full), "nothing could be written");
  } finally {
    Deno.removeSync(root, { recursive: true });
  }
});
