// needs: root vxlan
// uses: gcc musl-gcc
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { concatBytes, IpAddress, parseMac } from "../../../src/base/mod.ts";
import {
  AGENT,
  type Cluster,
  type ClusterHost,
  withCluster,
  type Workload,
} from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { FrameSocket } from "../../lab/traffic/sockets.ts";

/** How long a changed name may take to be known everywhere. Without a fault it takes some 0.1 s. */
const KNOWN_MS = 5_000;

/** The address that the host's name server gives. */
const OUTSIDE = "203.0.113.5";

/** Two hosts. The endpoint `web` is on the first, its clients are on the second. */
interface Scene {
  readonly one: ClusterHost;
  readonly two: ClusterHost;
  /** Of their network. */
  readonly web: Workload;
  readonly client: Workload;
  /** Address of the name server. */
  readonly server: string;
}

Deno.test(
  "names",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withCluster(2, async (cluster) => {
      const scene = await setUp(cluster);
      const { two, web } = scene;
      await t.step("glibc finds an endpoint on another host by its name", async () => {
        assert.match(await exec(two, "getent", "hosts", "web"), new RegExp(`^${web.ip} +web\n$`));
        assert.match(await exec(two, "getent", "hosts", web.ip), / web\.shop\n$/);
      });
      await t.step("musl finds it too, although it has no IPv6 address", () => withMusl(scene));
      await t.step("dig gets each kind of answer, by UDP and TCP", () => digs(scene));
      await t.step(
        "the host's resolver answers other names, by TCP after a truncated answer",
        async () => {
          assert.equal(await dig(scene, "example.org"), "NOERROR 203.0.113.5");
          assert.equal(await dig(scene, "+ignore big.example.org"), "NOERROR");
          assert.equal(await dig(scene, "big.example.org"), "NOERROR 203.0.113.5");
          assert.match(
            await exec(two, "getent", "ahostsv4", "big.example.org"),
            /^203\.0\.113\.5 /,
          );
        },
      );
      await t.step(
        "the host's short names work, after those of the network",
        () => searches(scene),
      );
      await t.step("random bytes get no answer, and harm nothing", () => survivesNoise(scene));
      await t.step("a workload reaches no other port of its name server", () => noOtherPort(scene));
      await t.step("root on a different host cannot pose as the name server", () => noPoser(scene));
      await t.step("on an internal network no query leaves", () => leaksNothing(scene));
      await t.step("a name follows its endpoint to another host", () => follows(scene));
      await t.step(
        "a command keeps its resolv.conf when the host replaces its own",
        () => survives(scene),
      );
      await t.step("an alias leads to a silent host only when it is back", () => avoids(scene));
      await t.step("a killed agent answers again when it is back", () => restarts(scene));
      await t.step("it also answers when it starts without a manager", () => startsAlone(scene));
      await t.step("nothing of it is left when the host leaves the cluster", async () => {
        await two.must("leave");
        assert.equal(await two.sh("ls -A /run | grep agent; :"), "");
      });
    }),
);

async function setUp({ hosts: [one, two] }: Cluster): Promise<Scene> {
  assert(one !== undefined && two !== undefined);
  await one.createNetwork("shop");
  const web = await one.addWorkload("web", ["shop"], { name: "web" });
  const client = await two.addWorkload("client", ["shop"], { name: "client" });
  const [server] = client.attachment.dns.nameservers;
  assert(server !== undefined);
  // An /etc of its own: the machine's must not change.
  await two.sh("cp -a /etc /run/etc && mount --bind /run/etc /etc");
  await two.sh("echo 'nameserver 127.0.0.1' >/etc/resolv.conf");
  const resolver = fileURLToPath(new URL("../../lab/traffic/host_resolver.ts", import.meta.url));
  two.start([Deno.execPath(), "run", "-A", "--quiet", resolver], { output: "null" });
  await two.sh("until dig +short +tries=1 +time=1 @127.0.0.1 ready >/dev/null; do :; done");
  return { one, two, web, client, server };
}

/** Runs a command on the network `shop`, which must succeed. */
function exec(host: ClusterHost, ...command: readonly string[]): Promise<string> {
  return host.must("exec", "shop", "--", ...command);
}

async function withMusl({ two, web }: Scene): Promise<void> {
  const source = fileURLToPath(new URL("../../lab/traffic/getaddrinfo.c", import.meta.url));
  await two.sh(`musl-gcc -static -o /run/getaddrinfo ${source}`);
  assert.equal(await exec(two, "/run/getaddrinfo", "web"), `${web.ip}\n`);
  const unknown = await two.agent("exec", "shop", "--", "/run/getaddrinfo", "nobody");
  assert.deepEqual([unknown.status, unknown.stdout], [1, "Name does not resolve\n"]);
}

/** Status, and data of the records, of dig's answer. */
async function dig({ client, server }: Scene, question: string): Promise<string> {
  const text = await client.sh(`dig +tries=1 +time=3 @${server} ${question}`);
  const status = /status: (\w+)/.exec(text)?.[1];
  const data = [...text.matchAll(/^[^;\s]\S*\s+\d+\s+IN\s+(?:A|AAAA|PTR)\s+(\S+)$/gm)];
  return [status, ...data.map(([, value]) => value)].join(" ");
}

async function digs(scene: Scene): Promise<void> {
  const { web: { ip } } = scene;
  const reverse = ip.split(".").toReversed().join(".");
  const rows = [
    ["web", `NOERROR ${ip}`],
    ["+tcp web", `NOERROR ${ip}`],
    ["+noedns Web.SHOP", `NOERROR ${ip}`],
    ["web AAAA", "NOERROR"],
    ["web MX", "NOERROR"],
    ["nobody", "NXDOMAIN"],
    ["web.agent.internal", `NOERROR ${ip}`],
    ["down.shop", "NXDOMAIN"],
    ["+edns=1 +noednsnegotiation web", "BADVERS"],
    ["+opcode=status web", "NOTIMP"],
    [`${reverse}.in-addr.arpa PTR`, "NOERROR web.shop."],
  ] as const;
  for (const [question, answer] of rows) assert.equal(await dig(scene, question), answer, question);
}

async function searches({ one, two, web }: Scene): Promise<void> {
  // Nothing listens at the first server.
  await two.sh(
    "printf 'search corp.test\\nnameserver 127.0.0.9\\nnameserver 127.0.0.1\\n' >/etc/resolv.conf",
  );
  // For each name, the first address that glibc finds, and that musl finds.
  const find = async (...names: readonly string[]) => {
    const script = `for name in ${names.join(" ")}; do
      echo $(getent ahostsv4 $name | sed -n '1s/ .*//p') $(/run/getaddrinfo $name | sed -n '1{/^[0-9]/p}')
    done`;
    return (await exec(two, "sh", "-c", script)).split("\n").slice(0, -1);
  };
  const twice = (ip: string) => `${ip} ${ip}`;
  assert.deepEqual(await find("web", "wiki", "nas"), [web.ip, OUTSIDE, OUTSIDE].map(twice));
  const wiki = await one.addWorkload("wiki", ["shop"], { name: "wiki" });
  await waitFor("the network's wiki", async () => `${await find("wiki")}` === twice(wiki.ip));
  await wiki.detach();
  await waitFor("no address while it is down", async () => `${await find("wiki")}` === "");
  assert.deepEqual(await find("wiki.corp.test", "wiki.shop"), [twice(OUTSIDE), ""]);
  await two.sh("echo 'nameserver 127.0.0.1' >/etc/resolv.conf");
}

async function survivesNoise(scene: Scene): Promise<void> {
  const { client, server } = scene;
  for (const transport of ["udp", "tcp"]) {
    const sends = `for size in 1 12 40 600 60000; do
      head -c $size /dev/urandom | dd bs=65000 iflag=fullblock status=none >/dev/${transport}/${server}/53
    done`;
    await client.tries(`bash -c '${sends}'`);
    assert.equal(await dig(scene, "web"), `NOERROR ${scene.web.ip}`);
  }
}

async function noOtherPort({ client, server }: Scene): Promise<void> {
  const script = `for port in 22 52 53 54 80 111 443 7443 19999; do
    timeout 2 bash -c ": </dev/tcp/${server}/$port" 2>/dev/null && echo $port
  done; :`;
  assert.equal(await client.sh(script), "53\n");
}

/** Claims to the client that two addresses have the MAC address of `web`: that of `cart`, and the name server's. */
async function noPoser({ one, two, web, client, server }: Scene): Promise<void> {
  const cart = await one.addWorkload("cart", ["shop"], { name: "cart" });
  assert(await client.reaches(cart.ip));
  const macOf = async (ip: string) => {
    return /lladdr (\S+)/.exec(await client.sh(`ip neigh show ${ip}`))?.[1];
  };
  const before = await macOf(server);
  assert.equal(await macOf(cart.ip), cart.mac);
  // The check of senders refuses ARP. The name server's entry must also hold while that is missing, so these frames begin behind it.
  using bridge = FrameSocket.open(two.lab.path("/run/netns/agent-shop"), "bridge0");
  await waitFor("the claim about `cart` to be believed", async () => {
    for (const ip of [server, cart.ip]) bridge.send(arpReply(client, { ip, mac: web.mac }));
    return await macOf(cart.ip) === web.mac;
  });
  assert.equal(await macOf(server), before);
  await cart.detach();
}

/** An ARP reply to a workload that has not asked (RFC 826). */
function arpReply(to: Workload, { ip, mac }: { ip: string; mac: string }): Uint8Array<ArrayBuffer> {
  const addresses = [
    ...[parseMac(mac), IpAddress.parse(ip).toBytes()],
    ...[parseMac(to.mac), IpAddress.parse(to.ip).toBytes()],
  ];
  const head = Uint8Array.of(0x08, 0x06, 0, 1, 0x08, 0, 6, 4, 0, 2);
  return concatBytes(parseMac(to.mac), parseMac(mac), head, ...addresses);
}

async function leaksNothing({ one, two, server }: Scene): Promise<void> {
  const capture = await Capture.start({ host: two.lab, device: "any", filter: "port 53" });
  await one.must("network", "create", "closed", "--internal");
  const hidden = await two.agent("exec", "closed", "--", "getent", "hosts", "hidden.example");
  assert.equal(hidden.status, 2);
  await exec(two, "getent", "hosts", "seen.example");
  await capture.sees(/seen\.example/);
  const packets = await capture.stop();
  assert.deepEqual(packets.filter((line) => line.includes("hidden")), []);
  assert.deepEqual(packets.filter((line) => line.includes(server)), []);
}

async function follows(scene: Scene): Promise<void> {
  const { one, two, client } = scene;
  const first = await one.addWorkload("cart1", ["shop"], { name: "cart" });
  await waitFor("the name", async () => await dig(scene, "cart") === `NOERROR ${first.ip}`);
  await first.detach();
  const second = await two.addWorkload("cart2", ["shop"], { name: "cart" });
  const answer = `NOERROR ${second.ip}`;
  await waitFor("the new address", async () => await dig(scene, "cart") === answer, KNOWN_MS);
  assert(await client.reaches(second.ip));
}

async function survives({ two, web }: Scene): Promise<void> {
  const script = `until [ -e /run/replaced ]; do sleep 0.05; done
    until getent hosts web | grep -F ${web.ip}; do sleep 0.05; done`;
  const command = ["timeout", "20", "sh", "-c", script];
  const waiting = two.start([AGENT, "exec", "shop", "--name", "waiting", "--", ...command]);
  await waitFor("the command to run", async () => {
    return (await two.socket.get<{ items: { name: string }[] }>("/v1/attachments")).items
      .some(({ name }) => name === "waiting");
  });
  await two.sh("echo 'nameserver 127.0.0.1' >/etc/new && mv /etc/new /etc/resolv.conf");
  await two.sh("touch /run/replaced");
  assert.match(await new Response(waiting.stdout).text(), new RegExp(`^${web.ip} `));
  await waiting.stderr.cancel();
}

async function avoids({ one, two, web, server }: Scene): Promise<void> {
  const more = { aliases: ["api.example"] };
  const [near, far] = [
    await one.addWorkload("api", ["shop"], more),
    await two.addWorkload("api", ["shop"], more),
  ];
  const leadsTo = (...ips: readonly string[]) =>
    waitFor(`the addresses ${ips}`, async () => {
      const said = await web.sh(`dig +short +tries=1 +time=3 @${server} api.example`);
      return `${said.trim().split("\n").sort()}` === `${ips.toSorted()}`;
    }, 30_000);
  await leadsTo(near.ip, far.ip);
  await two.killAgent();
  await leadsTo(near.ip);
  await two.restartAgent();
  await leadsTo(near.ip, far.ip);
}

async function restarts(scene: Scene): Promise<void> {
  const { two, web } = scene;
  await two.killAgent();
  two.startAgent();
  await waitFor("an answer", async () => await dig(scene, "web") === `NOERROR ${web.ip}`);
  await two.ready();
}

async function startsAlone(scene: Scene): Promise<void> {
  const { one, two, web } = scene;
  await one.killAgent();
  await two.killAgent("TERM");
  two.startAgent();
  await waitFor("an answer", async () => await dig(scene, "web") === `NOERROR ${web.ip}`);
  assert.equal(await dig(scene, "+tcp example.org"), "NOERROR 203.0.113.5");
  await one.restartAgent();
  await two.ready();
  await digs(scene);
  const wiki = await scene.client.sh(`dig +tries=1 +time=3 @${scene.server} wiki`);
  assert.match(wiki, /status: NXDOMAIN.*\n.*flags: qr aa/, "the names of ended workloads are kept");
}
