// needs: root
import assert from "node:assert/strict";
import { AS_USER, BareDebian } from "./bare_debian.ts";

Deno.test("a release that the mirror lacks comes from the archive", async () => {
  using machine = await BareDebian.make("bookworm", "archive");
  const [mirror] = (await machine.run("cat /etc/apt/sources.list")).stdout.match(/\w+:\/\S+/);
  await machine.run("echo 'deb file:/mnt bookworm main' >/etc/apt/sources.list");
  // For a plain user, even the machine's own release is looked up anew.
  const fetchFrom = (archive) =>
    machine.run(
      `AGENT_DEBIAN_ARCHIVE=${archive} ${AS_USER} scripts/setup --program tcc usr/bin/tcc`,
    );
  assert.match((await fetchFrom("file:/opt")).stdout, /nor from Debian's archive.*\n$/);
  const { status, stdout } = await fetchFrom(mirror);
  assert.equal(status, 0, stdout);
});
