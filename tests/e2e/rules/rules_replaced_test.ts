// needs: root vxlan nft rules by-name
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { UdpSocket } from "../../lab/traffic/sockets.ts";
import { type Shop, withShop } from "./closed_shop.ts";

/** Each turn replaces the workload twice. */
const TURNS = 50;
const PORT = 5353;
/** All senders use it, so the new holder of an address sends into the connection of the old one. */
const SOURCE = { ip: "0.0.0.0", port: 40_000 };

/** A namespace that has the address in its turns, under its own name. */
interface Holder {
  readonly host: ClusterHost;
  readonly name: string;
}

Deno.test(
  "rules: an address that passes on",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withShop({}, async (shop) => {
      const { one, two, db, web } = shop;
      await shop.change(`rule add shop --from friend --to db --port ${PORT}/udp`);
      await shop.change("rule add shop --from friend --to db --port 5432");
      await shop.change(`rule add shop --from cache --to friend --port ${PORT}/udp`);
      for (const host of [one, two]) await host.sh("ip netns add friend; ip netns add stranger");
      const friend = { host: one, name: "friend" };
      const stranger = { host: one, name: "stranger" };
      const ip = web.ip.replace(/\d+$/, "100");

      await t.step(
        "a sender that is replaced 100 times never has the rights of the one before",
        async () => {
          await replaceSenders(shop, ip, friend, [stranger, { host: two, name: "stranger" }]);
        },
      );

      // From now on, the second host believes that the address is the friend's.
      const last = await attach(friend, ip);
      await shop.talks.expect({ pass: [shop.talks.open(last, db, db.ip, 5432)] });
      await two.killAgent();
      await last.detach();

      await t.step(
        "the same while the receiver's agent is dead",
        () => replaceSenders(shop, ip, friend, [stranger]),
      );
      await t.step(
        "a receiver that is replaced while the sender's agent is dead gets nothing that was for the one before",
        () => replaceReceivers(shop, ip, friend, stranger),
      );
    }),
);

function attach({ host, name }: Holder, ip: string) {
  return host.attachWorkload(name, ["shop"], { name, ip });
}

function netnsOf({ host, name }: Holder): string {
  return host.lab.path(`/run/netns/${name}`);
}

/** Sends its text every millisecond, also while its namespace has no interface. */
function keepSending(
  netns: string,
  text: string,
  ip: string,
): Disposable & { readonly sent: number } {
  const socket = UdpSocket.open(netns, SOURCE);
  const payload = new TextEncoder().encode(text);
  const timer = setInterval(() => void (sender.sent += Number(socket.send(payload, ip, PORT))), 1);
  const sender = {
    sent: 0,
    [Symbol.dispose]() {
      clearInterval(timer);
      socket.close();
    },
  };
  return sender;
}

async function replaceSenders(
  { two, db }: Shop,
  ip: string,
  friend: Holder,
  strangers: readonly Holder[],
) {
  const capture = await Capture.start({
    host: two.lab,
    netns: "db",
    device: "eth0",
    direction: "in",
  });
  using receiver = UdpSocket.open(db.netns, { ip: db.ip, port: PORT });
  using stack = new DisposableStack();
  stack.use(keepSending(netnsOf(friend), "from a friend", db.ip));
  const senders = strangers.map((one) =>
    stack.use(keepSending(netnsOf(one), "from a stranger", db.ip))
  );
  for (let turn = 0; turn <= TURNS; turn++) {
    Array.from(receiver.receive());
    const allowed = await attach(friend, ip);
    await waitFor("the friend to get through", () => receiver.hasSome(0));
    await allowed.detach();
    if (turn === TURNS) break;
    const place = turn % strangers.length;
    const forbidden = await attach(strangers[place], ip);
    const before = senders[place].sent;
    await waitFor("the stranger to send", () => senders[place].sent > before + 5);
    await forbidden.detach();
  }
  await capture.end();
  assert(await capture.contains("from a friend"));
  assert(!await capture.contains("from a stranger"));
}

async function replaceReceivers({ cache }: Shop, ip: string, friend: Holder, stranger: Holder) {
  const capture = await Capture.start({
    host: stranger.host.lab,
    netns: stranger.name,
    device: "any",
  });
  using receiver = UdpSocket.open(netnsOf(friend), { ip: "0.0.0.0", port: PORT });
  using sender = keepSending(cache.netns, "for a friend", ip);
  for (let turn = 0; turn < TURNS; turn++) {
    Array.from(receiver.receive());
    const allowed = await attach(friend, ip);
    await waitFor("the friend to be reached", () => receiver.hasSome(0));
    await allowed.detach();
    const forbidden = await attach(stranger, ip);
    const before = sender.sent;
    await waitFor("more datagrams", () => sender.sent > before + 5);
    await forbidden.detach();
  }
  await capture.end();
  assert.notDeepEqual(
    await capture.packets("arp"),
    [],
    "the capture sees the stranger's interface",
  );
  assert(!await capture.contains("for a friend"));
}
