/** What the border promises for every kind of workload. */
import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import { type Party, Talks } from "../../lab/traffic/talks.ts";
import { type Guest, partyOf, type Scene, type Start, UDP } from "./scene.ts";

/** `pay` gets rules, and `job` none. Their host ports are 8080 and 8081. */
export interface Pair {
  readonly pay: Guest;
  readonly job: Guest;
  /** Whether their egress reaches the ports of their host, as Docker's does. */
  readonly reachesHost: boolean;
}

/** Sends a datagram with a source address of its choice. */
const FORGE = `
import socket, sys
forger = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
forger.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
forger.bind((sys.argv[1], 0))
forger.sendto(b"forged", ("203.0.113.10", 443))`;

/** Asks for 1,000 names, and sends one SYN to each address as soon as it has the answer. */
const FRESH_NAMES = `
import socket, sys
resolver = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
resolver.settimeout(10)
for n in range(1000):
    labels = [b"198-18-%d-%d" % (n // 250, n % 250 + 1), b"cdn", b"example", b"com", b""]
    name = b"".join(bytes([len(label)]) + label for label in labels)
    resolver.sendto(bytes.fromhex("000101000001000000000000") + name + bytes([0, 1, 0, 1]), (sys.argv[1], 53))
    with socket.socket() as client:
        client.setblocking(False)
        client.connect_ex((socket.inet_ntoa(resolver.recv(512)[-4:]), 443))`;

/** Each step builds on the rules of those before. */
export async function keepsPromises(
  t: Deno.TestContext,
  scene: Scene,
  start: Start,
  { reachesHost = false } = {},
): Promise<Pair> {
  const pair = { pay: await start("pay", 8080), job: await start("job", 8081), reachesHost };
  const steps = {
    "only what a rule allows leaves, and a removed rule ends its connections": byPrefix,
    "a forged source address gives no egress": forged,
    "a name opens its addresses for the workload that has asked, and no other name is asked outside":
      byName,
    "the first packet to each of 1,000 fresh names passes": freshNames,
    "only allowed sources come in, and the rule names the workload's port": bySource,
    "count lets all pass, and lists names with the commands that allow them": counting,
    "the border holds with a dead agent, and after its restart without a leader": deadAgent,
    "a workload is cut off while the kernel refuses the table": refusedTable,
  };
  for (const [name, step] of Object.entries(steps)) await t.step(name, () => step(scene, pair));
  return pair;
}

async function byPrefix(scene: Scene, { pay, job }: Pair): Promise<void> {
  const { world, host } = scene;
  const rule = "shop --from any --to outside:203.0.113.32/28";
  await scene.change(
    "rule add shop --from any --to any",
    "rule add shop --from pay --to outside:203.0.113.8/29 --port 443/tcp,443/udp",
    `rule add ${rule}`,
  );
  const capture = await scene.capture();
  using talks = new Talks();
  const stays = talks.open(pay, world, "203.0.113.9", 443);
  const ends = [
    talks.open(job, world, "203.0.113.33", 22),
    talks.open(pay, world, "203.0.113.33", 7, UDP),
  ];
  await talks.expect({
    pass: [stays, ...ends],
    stop: [
      talks.open(pay, world, "203.0.113.10", 444),
      talks.open(pay, world, "203.0.113.16", 443, UDP),
      talks.open(job, world, "203.0.113.10", 443),
      talks.open(job, partyOf(host), host.address, 2222, UDP),
    ],
  });
  assert.deepEqual(await scene.arrived(capture, "host 203.0.113.10 or host 203.0.113.16"), []);
  await scene.prints("rule ls shop", /pay +outside:203.0.113.8\/29 +443\/tcp +all +1\n/);
  await scene.prints(
    "trace job 203.0.113.10 443",
    /agent rule add shop --from job --to outside:203.0.113.10\/32 --port 443/,
  );
  await scene.change(`rule rm ${rule}`);
  await talks.expect({ pass: [stays], stop: ends });
  assert.deepEqual(await host.plan(), []);
}

async function forged(scene: Scene): Promise<void> {
  const { host } = scene;
  const [{ prefsrc }] = JSON.parse(await host.sh("ip -n pay -j route get 203.0.113.10"));
  const capture = await scene.capture();
  const send = (name: string, source: string) =>
    host.lab.exec("ip", "netns", "exec", name, "python3", "-c", FORGE, source);
  await send("job", prefsrc);
  await send("job", prefsrc.replace(/\d+$/, "200"));
  await send("pay", prefsrc);
  assert.equal((await scene.arrived(capture, "udp and host 203.0.113.10")).length, 1);
}

async function byName(scene: Scene, { pay, job, reachesHost }: Pair): Promise<void> {
  const { world, host } = scene;
  await scene.change(
    "rule add shop --from pay --to outside:*.example.com --port 443",
    "rule add shop --from pay --to outside:*.all.example.net",
  );
  const capture = await scene.capture();
  assert.match(await scene.dig(pay, "203-0-113-70.cdn.example.com"), /\sA\s+203.0.113.70/);
  assert.match(await scene.dig(pay, "203-0-113-71.secret.example.org"), /NXDOMAIN/);
  assert.match(await scene.dig(job, "203-0-113-71.secret.example.com"), /NXDOMAIN/);
  assert.match(await scene.dig(job, "pay"), /\sA\s+10\.64\.0\./);
  for (const domain of ["example.com", "all.example.net"]) {
    await scene.dig(pay, `${host.address.replaceAll(".", "-")}.${domain}`);
  }
  using talks = new Talks();
  const toHost = talks.open(pay, partyOf(host), host.address, 443);
  await talks.expect({
    pass: [talks.open(pay, world, "203.0.113.70", 443), ...reachesHost ? [toHost] : []],
    stop: [
      ...reachesHost ? [] : [toHost],
      talks.open(pay, world, "203.0.113.70", 80),
      talks.open(job, world, "203.0.113.70", 443),
      talks.open(pay, world, "203.0.113.71", 443),
      talks.open(pay, partyOf(host), host.address, 2222),
    ],
  });
  assert.deepEqual(await scene.arrived(capture, "port 80 or host 203.0.113.71"), []);
  assert.deepEqual([await capture.contains("cdn"), await capture.contains("secret")], [
    true,
    false,
  ]);
  await scene.prints("rule ls shop", /pay +outside:203-0-113-71.secret.example.org +dns +1 /);
  await scene.prints(
    "trace job api.example.com 443",
    /--from job --to outside:api.example.com --port 443/,
  );
}

async function freshNames(scene: Scene, { pay }: Pair): Promise<void> {
  const capture = await scene.capture();
  await scene.host.lab.exec("ip", "netns", "exec", "pay", "python3", "-c", FRESH_NAMES, pay.server);
  assert.equal(
    (await scene.arrived(capture, "net 198.18.0.0/16 and tcp[tcpflags] == tcp-syn")).length,
    1000,
  );
}

async function bySource(scene: Scene, { pay, job }: Pair): Promise<void> {
  const { world, host } = scene;
  const rule = "shop --from outside:203.0.113.128/25 --to pay --port 80";
  await scene.change(`rule add ${rule}`, "rule add shop --from outside:128.0.0.0/2 --to pay");
  using talks = new Talks();
  const server = { ip: "0.0.0.0", port: 80 };
  const from = (ip: string, to: Guest, port: number) =>
    talks.open(world, to, host.address, port, { source: { ip, port: 0 }, server });
  const allowed = from("203.0.113.130", pay, 8080);
  await talks.expect({
    pass: [allowed],
    stop: [
      from("203.0.113.100", pay, 8080),
      from("203.0.113.130", job, 8081),
      // It arrives from an address of the host in 128.0.0.0/2, as all clients of a proxy do.
      talks.open(partyOf(host), pay, "127.0.0.1", 8080, { server }),
    ],
  });
  await scene.prints("rule ls shop", /--from outside:203.0.113.100\/32 --to pay --port 80\/tcp/);
  await scene.prints(
    "trace 203.0.113.100 pay 80",
    /denies ingress[^]*--from outside:203.0.113.100\/32 --to pay --port 80/,
  );
  await scene.change(`rule rm ${rule}`, "rule add shop --from outside:any --to job --port 80");
  await talks.expect({
    pass: [talks.open(partyOf(host), job, "127.0.0.1", 8081, { server })],
    stop: [allowed],
  });
}

async function counting(scene: Scene, { job }: Pair): Promise<void> {
  await scene.change("network update shop --egress count");
  assert.match(await scene.dig(job, "203-0-113-80.example.org"), /\sA\s+203.0.113.80/);
  using talks = new Talks();
  const [named, other] = [80, 81].map((last) =>
    talks.open(job, scene.world, `203.0.113.${last}`, 25)
  );
  await talks.expect({ pass: [named, other] });
  const command = "rule add shop --from job --to outside:203-0-113-80.example.org --port 25/tcp";
  await scene.prints(
    "rule ls shop",
    new RegExp(`\`--egress deny\` would refuse them:\n(.+\n)*.*${command}`),
  );
  await scene.change(command, "network update shop --egress deny");
  await talks.expect({ pass: [named], stop: [other] });
}

async function deadAgent(scene: Scene, { pay, job }: Pair): Promise<void> {
  const { world, host, manager, outside } = scene;
  // So a runtime's resolver could ask, too.
  await scene.change(`rule add shop --from job --to outside:${outside.address} --port 53/udp`);
  const capture = await scene.capture();
  using talks = new Talks();
  const holds = async () => {
    await scene.dig(job, "+time=1 secret.example.org");
    await talks.expect({
      pass: [talks.open(pay, world, "203.0.113.70", 443)],
      stop: [talks.open(job, world, "203.0.113.10", 443, UDP)],
    });
  };
  await manager.killAgent();
  await host.killAgent();
  // That table holds a container's queries only for a while.
  await host.sh(
    "ip netns exec job nft 'add table agent_names_held; delete table agent_names_held'",
  );
  await holds();
  host.startAgent();
  await waitFor(
    "a name without a leader",
    async () => /\sA\s+203.0.113.72/.test(await scene.dig(pay, "+time=1 203-0-113-72.example.com")),
    60_000,
  );
  await talks.expect({ pass: [talks.open(pay, world, "203.0.113.72", 443)] });
  await holds();
  await manager.restartAgent();
  await host.ready();
  assert.deepEqual(await scene.arrived(capture, "host 203.0.113.10"), []);
  assert.equal(await capture.contains("secret"), false);
}

/** A table of that name which a different process owns makes the kernel refuse ours. */
async function refusedTable(scene: Scene, { pay, job }: Pair): Promise<void> {
  const { host, world } = scene;
  // It keeps the gateway, which would otherwise be made anew.
  const bystander = await host.addWorkload("bystander", ["blog"]);
  const isDocker = pay.server.startsWith("127.");
  host.start([
    "sh",
    "-c",
    `(echo 'delete table inet agent_border; add table inet agent_border { flags owner; }'
    until [ -e /run/released ]; do sleep 0.2; done) | ${
      isDocker ? "" : "ip netns exec agent_gateway"
    } nft -i`,
  ], { output: "null" });
  using talks = new Talks();
  const open = (from: Party) => talks.open(from, world, "203.0.113.10", 443, UDP);
  try {
    await scene.prints("doctor", /border rules/);
    await talks.expect({ pass: [open(bystander)], stop: [open(job)] });
  } finally {
    await host.sh("touch /run/released");
  }
  await host.ready();
  await talks.expect({ pass: [talks.open(pay, world, "203.0.113.10", 443)], stop: [open(job)] });
}
