// needs: root netns
import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../../src/base/mod.ts";
import { PeerRoutes } from "../../src/kernel/check/peer_routes.ts";
import { pathDigest } from "../../src/kernel/mod.ts";
import {
  addAddress,
  addRoute,
  Connection,
  createLink,
  deleteAddress,
  deleteRoute,
  setLink,
} from "../../src/lib/netlink/mod.ts";
import {
  createNamedNamespace,
  deleteNamedNamespace,
  namedNamespacePath,
  type NetworkNamespace,
  openNetlinkSocket,
  systemClock,
  Watcher,
  writeSysctl,
} from "../../src/lib/sys/mod.ts";
import { TestHost } from "./overlay/overlay_host.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };
const [NEAR, FAR] = [10, 11];
const OWN = { index: NEAR, address: IpAddress.parse("192.0.2.1"), prefixLength: 24 };
const PEER = "192.0.2.2";

/** A host with 192.0.2.1/24 on one of two interfaces. */
async function withHost(
  test: (
    host: TestHost,
    namespace: NetworkNamespace,
    connection: Connection,
  ) => Promise<void> | void,
): Promise<void> {
  const name = `routes-test-${Deno.pid}`;
  using namespace = createNamedNamespace(name, () => {});
  const connection = new Connection(openNetlinkSocket({ family: "route", namespace }));
  await using watcher = new Watcher();
  try {
    const peer = { name: "far0", index: FAR };
    connection.request(createLink({ name: "near0", index: NEAR, kind: { kind: "veth", peer } }));
    for (const index of [NEAR, FAR]) connection.request(setLink(index, { up: true }));
    connection.request(addAddress(OWN));
    await test(new TestHost(namedNamespacePath(name), `${name}-`, watcher), namespace, connection);
  } finally {
    connection.close();
    deleteNamedNamespace(name);
  }
}

Deno.test(
  "the digest of the paths to other hosts changes with routes, links and addresses, and back",
  sanitized,
  () =>
    withHost(async (host, _, connection) => {
      const look = () =>
        pathDigest({ host, clock: systemClock }, String(OWN.address), [PEER, "198.51.100.2"]);
      const route = { destination: Cidr.parse(`${PEER}/32`), index: NEAR };
      const first = await look();
      assert.equal(await look(), first);
      connection.request(addRoute({ ...route, mtuBytes: 1400 }));
      assert.notEqual(await look(), first);
      connection.request(deleteRoute(route));
      assert.equal(await look(), first);
      connection.request(setLink(NEAR, { mtuBytes: 1400 }));
      assert.notEqual(await look(), first);
      connection.request(setLink(NEAR, { mtuBytes: 1500 }));
      assert.equal(await look(), first);
      connection.request(deleteAddress(OWN));
      assert.notEqual(await look(), first);
    }),
);

Deno.test(
  "only a strict rp_filter refuses packets of a peer whose route uses a different interface",
  sanitized,
  () =>
    withHost((host, namespace, connection) => {
      const self = { nodeId: "own", vtepAddress: String(OWN.address) };
      const refuses = (setting: string) => {
        writeSysctl(namespace, "net/ipv4/conf/all/rp_filter", setting);
        return PeerRoutes.look(host, namespace, connection, { self }).to(PEER).refusesSource;
      };
      assert.equal(refuses("1"), false);
      connection.request(addRoute({ destination: Cidr.parse(`${PEER}/32`), index: FAR }));
      assert.deepEqual(["0", "1", "2"].map(refuses), [false, true, false]);
    }),
);
