import assert from "node:assert/strict";
import { readUntrustedFile } from "./untrusted_file.ts";

Deno.test("no link leads out of the root, and no pipe or large file is read", async () => {
  const cwd = Deno.makeTempDirSync();
  const script = `mkdir -p root/etc; echo outside >text; echo inside >root/text; cd root/etc
    ln -s /text absolute; ln -s ../../text relative; ln -s ${cwd}/text out; ln -s loop loop
    mkfifo pipe; truncate -s 1G large`;
  try {
    assert((await new Deno.Command("sh", { args: ["-ec", script], cwd }).output()).success);
    const read = (name: string) => readUntrustedFile(`${cwd}/root`, `/etc/${name}`);
    for (const name of ["absolute", "relative"]) {
      assert.deepEqual(await read(name), { text: "inside\n", isShared: false });
    }
    for (const name of ["out", "loop", "absent"]) assert.equal(await read(name), null);
    await assert.rejects(read("pipe"), /not a regular file/);
    await assert.rejects(read("large"), /is larger than/);
    assert.equal((await readUntrustedFile("/", `${cwd}/text`))?.isShared, true);
    assert.equal((await readUntrustedFile("/", `/proc/${Deno.pid}/stat`))?.text, "");
    assert.equal(await readUntrustedFile("/", `/proc/${Deno.pid}/root${cwd}/text`), null);
  } finally {
    Deno.removeSync(cwd, { recursive: true });
  }
});
