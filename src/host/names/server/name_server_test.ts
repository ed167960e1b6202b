import assert from "node:assert/strict";
import type { Bytes, Clock, Random } from "../../../base/mod.ts";
import {
  describeReply,
  endpointOf,
  idOf,
  localOf,
  makeQuery,
  networkOf,
  projectionOf,
  TYPES,
} from "../testing/messages.ts";
import { NameServer } from "./name_server.ts";

const SHOP = networkOf(1, "shop", [
  endpointOf(1, 2, "web", ["www"]),
  endpointOf(1, 3, "cart", ["www"]),
  endpointOf(1, 4, null),
]);
const BANK = networkOf(2, "bank", [endpointOf(2, 2, "web"), endpointOf(2, 3, "vault")], true);
const LOG = networkOf(3, "log", [endpointOf(3, 2, "disk")]);

const clock: Clock = { nowMs: () => 0, monotonicMs: () => 0, schedule: () => () => {} };
/** Draws 0, 1, 2, … */
function counting(): Random {
  let next = 0;
  return { bytes: (length) => new Uint8Array(length).fill(7), below: (limit) => next++ % limit };
}

/** A server whose host resolver answers with the question, and notes it. */
function start() {
  const forwarded: Bytes[] = [];
  const server = new NameServer({
    clock,
    random: counting(),
    resolver: {
      servers: () => ["127.0.0.53"],
      ask: ({ query }) => {
        forwarded.push(query);
        const reply = query.slice();
        reply.set([0x81, 0x80], 2);
        return Promise.resolve(reply);
      },
    },
  });
  server.update(projectionOf(SHOP, BANK, LOG), [
    localOf("web", 1, 2),
    localOf("both", 1, 3),
    localOf("vault", 2, 2),
    localOf("both", 2, 3),
  ]);
  /** `ip` asks on the network of its address. */
  const ask = async (ip: string, name: string, type: keyof typeof TYPES = "A") => {
    const networkId = idOf(Number(ip.split(".")[2]));
    const origin = { networkId, ip, transport: "udp" } as const;
    const before = forwarded.length;
    const reply = describeReply(await server.answer(makeQuery(name, type), origin));
    return forwarded.length > before ? "forwarded" : reply;
  };
  return { ask };
}

const ON_SHOP = "10.64.1.2";
const ON_BOTH = "10.64.1.3";
const ON_BANK = "10.64.2.2";

const CASES: readonly (readonly [string, string, keyof typeof TYPES, string])[] = [
  [ON_SHOP, "web", "A", "NOERROR A 10.64.1.2"],
  [ON_SHOP, "WEB", "A", "NOERROR A 10.64.1.2"],
  [ON_SHOP, "web.Shop", "A", "NOERROR A 10.64.1.2"],
  [ON_SHOP, "web", "AAAA", "NOERROR SOA"],
  [ON_SHOP, "web", "TXT", "NOERROR SOA"],
  [ON_SHOP, "nobody", "A", "NXDOMAIN SOA"],
  [ON_SHOP, "nobody", "AAAA", "NXDOMAIN SOA"],
  [ON_SHOP, "2.1.64.10.in-addr.arpa", "PTR", "NOERROR PTR web.shop"],
  [ON_SHOP, "2.1.64.10.in-addr.arpa", "TXT", "NOERROR SOA"],
  [ON_SHOP, "4.1.64.10.in-addr.arpa", "PTR", "NXDOMAIN SOA"],
  [ON_SHOP, "9.1.64.10.in-addr.arpa", "PTR", "NXDOMAIN SOA"],
  // Everything else is for the host's resolver.
  [ON_SHOP, "", "A", "forwarded"],
  [ON_SHOP, "www.example", "A", "forwarded"],
  [ON_SHOP, "google.shop", "A", "forwarded"],
  [ON_SHOP, "a.web.shop", "A", "forwarded"],
  [ON_SHOP, "256.1.64.10.in-addr.arpa", "PTR", "forwarded"],
  // A workload on two networks knows the names of both, on whichever it asks.
  [ON_BOTH, "vault", "A", "NOERROR A 10.64.2.3"],
  [ON_BOTH, "web.bank", "A", "NOERROR A 10.64.2.2"],
  [ON_BOTH, "www.example", "A", "forwarded"],
  ["10.64.2.3", "cart", "A", "NOERROR A 10.64.1.3"],
  // Without a way out, nothing is forwarded.
  [ON_BANK, "vault", "A", "NOERROR A 10.64.2.3"],
  [ON_BANK, "www.example", "A", "REFUSED"],
  [ON_BANK, "2.1.64.10.in-addr.arpa", "PTR", "REFUSED"],
  // No workload of this host has these addresses.
  ["10.64.1.4", "web", "A", "nothing"],
  ["10.64.3.2", "disk", "A", "nothing"],
];

for (const [ip, name, type, expected] of CASES) {
  Deno.test(`${ip} asks for ${type} of "${name}": ${expected}`, async () => {
    assert.equal(await start().ask(ip, name, type), expected);
  });
}

Deno.test("a workload learns only the names of its own networks", async () => {
  const { ask } = start();
  assert.equal(await ask(ON_SHOP, "vault"), "NXDOMAIN SOA");
  assert.equal(await ask(ON_SHOP, "vault.bank"), "forwarded");
  assert.equal(await ask(ON_SHOP, "3.2.64.10.in-addr.arpa", "PTR"), "forwarded");
});

Deno.test("each address of a name comes first in turn", async () => {
  const { ask } = start();
  const answers = [await ask(ON_SHOP, "www"), await ask(ON_SHOP, "www")];
  assert.deepEqual(answers, [
    "NOERROR A 10.64.1.2 A 10.64.1.3",
    "NOERROR A 10.64.1.3 A 10.64.1.2",
  ]);
  assert.equal(await ask(ON_BOTH, "web"), "NOERROR A 10.64.1.2 A 10.64.2.2");
});

Deno.test("before the first projection there is no answer", async () => {
  const resolver = { servers: () => [], ask: () => Promise.reject(new TypeError("not expected")) };
  const server = new NameServer({ clock, random: counting(), resolver });
  const origin = { networkId: idOf(1), ip: ON_SHOP, transport: "udp" } as const;
  assert.equal(await server.answer(makeQuery("web"), origin), null);
});
