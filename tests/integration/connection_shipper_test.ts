// needs: slow by-name
// uses: rsyslog
import assert from "node:assert/strict";
import { Disk, sum } from "../../src/host/connections/testing/disk.ts";
import { unpackedTree } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";

const program = await unpackedTree(
  "--program",
  "rsyslog+libestr0+libfastjson4",
  "usr/sbin/rsyslogd",
);
const tree = program.replace(/\/usr\/sbin\/rsyslogd$/, "");
const libraries = `${tree}/usr/lib/${Deno.build.arch}-linux-gnu`;

Deno.test("rsyslog ships each line once, across new files, compression and its own restart", async () => {
  using disk = new Disk();
  const [settings, shipped] = [`${disk.directory}/rsyslog.conf`, `${disk.directory}/shipped`];
  Deno.mkdirSync(disk.root);
  Deno.writeTextFileSync(
    settings,
    `global(workDirectory="${disk.directory}")
    module(load="imfile")
    input(type="imfile" file="${disk.root}/*/*.jsonl" tag="connections")
    template(name="line" type="string" string="%msg%\\n")
    if $inputname == "imfile" then action(type="omfile" file="${shipped}" template="line")`,
  );
  const start = () =>
    new Deno.Command(program, {
      args: ["-n", "-f", settings, "-iNONE", "-M", `${libraries}/rsyslog`],
      env: { LD_LIBRARY_PATH: libraries },
    }).spawn();
  const stop = (child) => (child.kill(), child.status);
  const numbers = () =>
    Deno.readTextFileSync(shipped).trim().split("\n").map((line) => JSON.parse(line).source.bytes);
  let [shipper, written] = [start(), 0];
  const sink = disk.open();
  const write = (lines, durationMs) =>
    disk.pass(
      sink,
      Array.from({ length: lines }, (_, port) => sum("web", "db", { port, sentBytes: written++ })),
      durationMs,
    );
  // The test's clock is far from that of the files, so each is compressed as soon as the next one begins.
  const isShipped = () =>
    waitFor("the shipper", () => Promise.resolve(numbers().length >= written));
  try {
    for (let minute = 0; minute < 40; minute++) {
      // Files end both by their size and by the hour.
      await write(minute < 25 ? 1000 : 20, minute < 25 ? 60_000 : 25 * 60_000);
      await isShipped();
      if (minute !== 5) continue;
      await stop(shipper);
      await write(100, 60_000);
      shipper = start();
      await isShipped();
    }
  } finally {
    await stop(shipper);
  }
  assert.ok(disk.files(".jsonl.gz").length >= 5, "files were rotated and compressed");
  assert.deepEqual(numbers().sort((a, b) => a - b), Array.from({ length: written }, (_, at) => at));
});
