// needs: root netns nft
// After a change of rules: RECORD=1 ./scripts/test integration device_filter
/** The filter and the routing of a device tunnel. A veth pair replaces WireGuard, so that no guest is needed. */
import assert from "node:assert/strict";
import { deviceTable } from "../../src/kernel/devices/filter.ts";
import { planRouting, SETTINGS } from "../../src/kernel/devices/plan_link.ts";
import { installedAs, planElements } from "../../src/kernel/devices/plan_peers.ts";
import { DEVICE_LINK, DEVICE_UPLINK } from "../../src/kernel/round/mod.ts";
import { Connection, createNftTable, getLink } from "../../src/lib/netlink/mod.ts";
import { openNamespace, openNetlinkSocket } from "../../src/lib/sys/mod.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { TestLab } from "../lab/hosts.ts";
import { arrivals, datagram } from "../lab/traffic/arrivals.ts";
import { Talks } from "../lab/traffic/talks.ts";

const GOLDEN = new URL("../golden/rulesets/devices/agent_devices.nft", import.meta.url);
const [NAME_SERVER, TUNNEL, SERVER] = ["10.64.0.1", "10.64.0.2", "10.64.0.3"];
const [ALICE, BOB, UNKNOWN] = ["10.63.0.2", "10.63.0.3", "10.63.0.4"];
const HOUR_MS = 3_600_000;

/** The namespace `devices` has the addresses of all devices. */
async function setUp(lab: TestLab, stack: DisposableStack) {
  const server = await lab.addHost("server", {
    address: `${SERVER}/24`,
    routes: [`default via ${TUNNEL}`],
  });
  const tunnel = await lab.addHost("tunnel", { address: `${TUNNEL}/24`, routes: [] });
  const [near, far] = ["02:00:00:00:00:01", "02:00:00:00:00:02"];
  // WireGuard has no ARP, so the neighbours are static.
  const script = `ip netns add devices
    ip link add ${DEVICE_LINK} address ${near} up type veth peer name wg0 address ${far} netns devices
    ip -n devices link set wg0 up
    for ip in ${ALICE} ${BOB} ${UNKNOWN}; do
      ip -n devices address add $ip/32 dev wg0
      ip neighbour add $ip lladdr ${far} dev ${DEVICE_LINK}
    done
    ip -n devices route add default via ${TUNNEL} dev wg0 onlink
    ip -n devices neighbour add ${TUNNEL} lladdr ${near} dev wg0`;
  await tunnel.exec("sh", "-ec", script);
  const namespace = stack.use(openNamespace(tunnel.netns));
  const [connection, tables] = ["route", "netfilter"].map((family) =>
    stack.adopt(new Connection(openNetlinkSocket({ family, namespace })), (one) => one.close())
  );
  tables.transact(createNftTable(deviceTable(NAME_SERVER)));
  await tunnel.exec("sysctl", "-ew", ...SETTINGS.map((setting) => setting.join("=")));
  const link = connection.get(getLink(DEVICE_LINK));
  const observed = { link, settings: new Map(), rules: [], routes: [] };
  for (const step of planRouting("tunnel", "10.63.0.0/20", observed)) {
    await step.run({ open: () => ({ connection }) });
  }
  let installed = installedAs([]);
  const admit = (lifetimesMs: Readonly<Record<string, number>>) => {
    const wanted = Object.entries(lifetimesMs).map(([ip, expiresAtMs]) => ({ ip, expiresAtMs }));
    tables.transact(planElements(wanted, installed, 0));
    installed = installedAs(wanted);
  };
  const devices = { name: "devices", netns: tunnel.path("/run/netns/devices") };
  return { server, tunnel, devices, admit };
}

Deno.test("a device tunnel carries only the connections that a valid device opens", async (t) => {
  await using lab = await TestLab.start();
  using stack = new DisposableStack();
  const { server, tunnel, devices, admit } = await setUp(lab, stack);
  const atServer = { host: server, device: DEVICE_UPLINK };
  const atDevices = { host: tunnel, netns: "devices", device: "wg0" };
  const request = (source: string) => datagram(devices, SERVER, { source });
  const reply = (ip: string) => datagram(server, ip);

  await t.step("its table is the golden one", async () => {
    const text = await tunnel.exec("nft", "--stateless", "list", "ruleset");
    if (Deno.env.has("RECORD")) Deno.writeTextFileSync(GOLDEN, text);
    assert.equal(text, Deno.readTextFileSync(GOLDEN));
  });

  admit({ [ALICE]: HOUR_MS, [BOB]: HOUR_MS });
  await t.step("an address without access sends nothing", async () => {
    assert.deepEqual(await arrivals(atServer, { unknown: request(UNKNOWN) }, request(ALICE)), []);
  });

  await t.step("nothing opens a connection to a device", async () => {
    const probes = { bob: reply(BOB), "another port": datagram(server, ALICE, { port: 22 }) };
    assert.deepEqual(await arrivals(atDevices, probes, reply(ALICE)), []);
  });

  await t.step("a device does not reach the tunnel's own namespace", async () => {
    using talks = new Talks();
    await talks.expect({
      pass: [talks.open(server, tunnel, TUNNEL, 80, { protocol: "udp" })],
      stop: [talks.open(devices, tunnel, TUNNEL, 80, { protocol: "udp" })],
    });
  });

  /** The directions in which bob's connection works. The control is alice's. */
  const directionsOfBob = async () => [
    ...await arrivals(atServer, { request: request(BOB) }, request(ALICE)),
    ...await arrivals(atDevices, { reply: reply(BOB) }, reply(ALICE)),
  ];
  for (const [cause, rest] of Object.entries({ removal: {}, expiry: { [BOB]: 100 } })) {
    await t.step(`${cause} cuts an open connection in both directions`, async () => {
      admit({ [ALICE]: HOUR_MS, [BOB]: HOUR_MS });
      assert.deepEqual(await directionsOfBob(), ["request", "reply"]);
      admit({ [ALICE]: HOUR_MS, ...rest });
      await waitFor(
        "the element to disappear",
        async () => !(await tunnel.exec("nft", "list", "ruleset")).includes(BOB),
      );
      assert.deepEqual(await directionsOfBob(), []);
    });
  }

  await t.step("after a flush, nothing passes in either direction", async () => {
    await tunnel.exec("nft", "flush", "ruleset");
    assert.deepEqual(
      await arrivals(atServer, { request: request(ALICE) }, datagram(tunnel, SERVER)),
      [],
    );
    // The control needs a route of its own.
    await tunnel.exec("ip", "route", "add", UNKNOWN, "dev", DEVICE_LINK);
    assert.deepEqual(await arrivals(atDevices, { reply: reply(ALICE) }, reply(UNKNOWN)), []);
  });
});
