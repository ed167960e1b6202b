import assert from "node:assert/strict";
import { formatDeviceFile } from "../../../../protocol/mod.ts";
import { AgentDouble, runLine } from "../../testing/machine.ts";

const KEY = `${"E".repeat(43)}=`;
const ACCESS = {
  networkName: "pos",
  publicHost: "vpn.example.com",
  port: 51820,
  publicKey: KEY,
  allowedIps: ["10.64.0.0/24", "10.200.0.0/15"],
  nameServer: "10.64.0.1",
};
const ALICE = {
  name: "alice",
  group: "default",
  ip: "10.63.0.1",
  publicKey: KEY,
  dns: true,
  state: "active",
  expiresAt: "2030-01-01T00:00:00.000Z",
  stale: [],
  status: null,
};
const FILE = formatDeviceFile(ALICE, { ...ACCESS, endpoint: "vpn.example.com:51820" }, "10.64.0.1");

/** Every way in which a file reaches a user. */
const COMMANDS = [
  "device add pos alice",
  "device add pos alice --qr",
  "device add pos alice --output - --json",
  `device renew pos alice --public-key ${KEY} --output -`,
  "device renew pos alice --new-key",
  "device renew pos alice --json",
  "device inspect pos alice",
  "device inspect pos alice --json",
];

/** Runs a command against a manager that answers with this file. `output` is all that it has printed or written. */
async function run(line, config, access = ACCESS) {
  const device = { ...ALICE, config };
  await using agent = new AgentDouble({
    "GET /v1/networks/pos/device-access": access,
    "GET /v1/networks/pos/devices?status=true&name=alice": { items: [device] },
    "GET /v1/networks/pos/devices?status=false&name=alice": { items: [device] },
    "POST /v1/networks/pos/devices": device,
    "POST /v1/networks/pos/devices/renew": device,
  });
  const paths = [];
  const { code, stdout, stderr } = await runLine(`${line} --run-dir ${agent.runDir}`, {
    onFile: (path) => paths.push(path),
  });
  return { code, stderr, output: stdout + paths.join(), seen: agent.seen };
}

Deno.test("no command writes or shows a device's file that has a hook", async () => {
  for (const line of COMMANDS) {
    const good = await run(line, FILE);
    assert.deepEqual([good.code, good.output !== ""], [0, true], `${line}: ${good.stderr}`);
    const bad = await run(line, FILE.replace("MTU", "PostUp = true\nMTU"));
    assert.deepEqual([bad.code, bad.output], [1, ""], line);
    assert.match(bad.stderr, /unexpected line: "PostUp = true"/, line);
  }
});

Deno.test("a device's file is refused for any key or value that the agent does not write", async () => {
  for (
    const line of [
      "PreUp = true",
      "PreDown = true",
      "PostDown = true",
      " postup=true",
      "Post\0Up = true",
      "SaveConfig = true",
      "Table = 1",
      `PrivateKey = ${KEY}`,
      "MTU = 1308\rPostUp = true",
      "MTU = 1308\u2028PostUp = true",
      "MTU = 1308 netns 1",
      "Address = 10.63.0.1/32 $(true)",
      "DNS = 10.64.0.1, *",
      "Endpoint = # PrivateKey = (the device's own)",
      "# \x1b[2J",
    ]
  ) {
    const { code, stderr, output } = await run(COMMANDS[0], FILE.replace("MTU", `${line}\nMTU`));
    assert.deepEqual([code, output], [1, ""], line);
    assert.match(stderr, /unexpected line/, line);
    assert.ok(!stderr.includes("\x1b"), line);
  }
  for (const config of [undefined, [FILE]]) {
    assert.match((await run(COMMANDS[0], config)).stderr, /has no WireGuard file/);
  }
});

Deno.test("the manager cannot choose the directory of a device's file", async () => {
  for (const networkName of ["/etc/sysctl.d/a", "../pos", "a;true;b", "-pos"]) {
    const { stderr, output, seen } = await run(COMMANDS[0], FILE, { ...ACCESS, networkName });
    assert.match(stderr, /invalid network name/, networkName);
    assert.deepEqual([output, seen.filter(({ body }) => body !== null)], ["", []]);
  }
  assert.match(
    (await run(COMMANDS[0], FILE, { ...ACCESS, networkName: "a_b" })).output,
    /a_b\.conf$/,
  );
});

Deno.test("a file without a private key comes with the advice to uncomment that line", async () => {
  assert.match((await run(COMMANDS[3], FILE)).stderr, /remove the # from its PrivateKey line/);
});
