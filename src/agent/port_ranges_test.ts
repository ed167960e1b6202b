/** Ranges of a service's published ports, from the command line to the state and back. */
import assert from "node:assert/strict";
import { Level } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

const ADD = "service add shop ftp --port all";

async function sceneAt(level) {
  const scene = new Scene(level);
  await scene.must("network create shop");
  return scene;
}

Deno.test("a range publishes each of its ports, and is listed as it was typed", async () => {
  await using scene = await sceneAt();
  const options = "--publish 21:21/tcp --publish 31100-31102:21100-21102/tcp " +
    "--publish 31103:21103/udp --publish [::]:31104-31105:21104-21105/udp";
  const { published } = JSON.parse(await scene.must(`${ADD} ${options} --json`));
  assert.deepEqual(
    published.map(({ hostAddress = "", hostPort, port, protocol }) =>
      `${hostAddress} ${hostPort} ${port} ${protocol}`.trim()
    ),
    ["21 21 tcp", "31100 21100 tcp", "31101 21101 tcp", "31102 21102 tcp", "31103 21103 udp"]
      .concat(":: 31104 21104 udp", ":: 31105 21105 udp"),
  );
  assert((await scene.must("service ls")).includes(options));
});

Deno.test("a file accepts the same range, and its export applies", async () => {
  await using byCommand = await sceneAt();
  await byCommand.must(`${ADD} --publish 30000-30255:30000-30255`);
  const exported = await byCommand.must("export");
  const typed = "networks:\n- name: shop\n  services:\n" +
    "  - { name: ftp, port: all, publish: 30000-30255:30000-30255 }";
  for (const file of [typed, exported]) {
    await using byFile = new Scene();
    await byFile.must("apply f", file);
    assert.equal(await byFile.must("export"), exported);
  }
});

Deno.test("a wrong range is refused with its cause, and creates nothing", async () => {
  await using scene = await sceneAt();
  for (
    const [options, cause] of [
      ["100-110:100-105", /the same length/],
      ["100-110:80", /the same length/],
      ["110-100:110-100", /from 1 to 65535/],
      ["65535-65536:1-2", /from 1 to 65535/],
      ["1-65535:1-65535", /65535 ports were given, but a service can publish at most 256/],
      ["1-200:1-200 --publish 1-200:1-200/udp", /256/],
      ["100-110:100-110 --publish 105:80", /105\/tcp is listed twice/],
    ]
  ) {
    const { code, stderr } = await scene.run(`${ADD} --publish ${options}`);
    assert.notEqual(code, 0, options);
    assert.match(stderr, cause, options);
  }
  assert.deepEqual(JSON.parse(await scene.must("service ls --json")).items, []);
});

Deno.test("more than 32 published ports wait until all managers know them", async () => {
  await using scene = await sceneAt(Level.tenants);
  await scene.must(`${ADD} --publish 101-132:101-132`);
  const file = "networks:\n- name: shop\n  services:\n" +
    "  - { name: ftp, port: all, publish: 101-133:101-133 }";
  for (const line of [`${ADD} --publish 101-133:101-133`, "apply f"]) {
    assert.match((await scene.run(line, file)).stderr, /more than 32 published ports/);
  }
});
