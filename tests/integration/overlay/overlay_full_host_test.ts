// needs: root vxlan nft
import assert from "node:assert/strict";
import { attempt, id, type LabNetwork, overlayTest, run, until } from "./overlay_lab.ts";

const FIRST = 2;

function network(count: number): LabNetwork {
  const numbers = Array.from({ length: count }, (_, place) => FIRST + place);
  const endpoints = numbers.map((number) => ({ host: 1, number, workload: `w${number}` }));
  return { name: "shop", internal: false, endpoints };
}

overlayTest("one more workload reads no more of the kernel on a full host", 1, async (lab) => {
  const host = lab.testHost(1);
  const openTransport = host.openTransport.bind(host);
  let bytes = 0;
  host.openTransport = (namespace) => {
    const transport = openTransport(namespace);
    const [receive, visit] = [transport.receive.bind(transport), transport.visit.bind(transport)];
    transport.receive = () => {
      const datagram = receive();
      bytes += datagram?.length ?? 0;
      return datagram;
    };
    transport.visit = (visitor) =>
      visit((datagram) => {
        bytes += datagram.length;
        visitor(datagram);
      });
    return transport;
  };
  lab.start(1, host);
  await run(
    `for n in $(seq ${FIRST} 63); do echo netns add ${lab.workload("w")}$n; done | ip -batch -`,
  );
  /** The least of some tries, because a try may meet the work that follows the one before. */
  async function bytesForOneMore(from: number): Promise<number> {
    await lab.apply([1], [network(from)]);
    const tries: number[] = [];
    for (let count = from + 1; count <= from + 6; count++) {
      const before = bytes;
      await lab.apply([1], [network(count)]);
      tries.push(bytes - before);
    }
    return Math.min(...tries);
  }
  const few = await bytesForOneMore(2);
  const many = await bytesForOneMore(54);
  assert.ok(few > 0 && many < 1.5 * few, `${few} bytes among a few, ${many} among many`);

  // A workload that was found right is not read again, so only a notification can tell of its damage.
  async function settle(): Promise<void> {
    await until("all is right", async () => (await lab.reconciler(1).plan()).length === 0);
    await lab.apply([1], [network(60)]);
  }
  const gateway = `${lab.prefix}-1-agent_gateway`;
  const route = `ip -n ${gateway} route show 10.64.0.3/32`;
  const right = await run(route);
  const port = right.split(" ")[2];
  for (
    const damage of [
      `ip -n ${gateway} route delete 10.64.0.3/32`,
      `ip -n ${gateway} route replace 10.64.0.3/32 dev uplink0`,
      `ip -n ${gateway} route replace blackhole 10.64.0.3/32`,
      `ip -n ${gateway} link set ${port} down`,
      `ip -n ${lab.workload("w3")} link delete gw0`,
      `ip -n ${lab.sandbox(1, "shop")} link delete ep${id("shop 3").slice(0, 13)}`,
    ]
  ) {
    await settle();
    const { repairs } = lab.reconciler(1).stats;
    await run(damage);
    await until(`${damage} is repaired`, async () => {
      const isRepaired = lab.reconciler(1).stats.repairs > repairs;
      return isRepaired && (await attempt(route)).output === right;
    });
  }
  await settle();
});
