// needs: root netns
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { hostResolver, MachineNameService, NameServer } from "../../src/host/names/mod.ts";
import {
  endpointOf,
  idOf,
  localOf,
  networkOf,
  projectionOf,
} from "../../src/host/names/testing/messages.ts";
import {
  createNamedNamespace,
  deleteNamedNamespace,
  systemClock,
  systemRandom,
  Watcher,
} from "../../src/lib/sys/mod.ts";
import { run } from "./overlay/overlay_lab.ts";

const SERVER = `names-server-${Deno.pid}`;
const CLIENT = `names-client-${Deno.pid}`;
/** More addresses than fit any datagram. */
const MANY = 100;

/** A name server in one namespace, and a client in a different one. */
async function withServer(test: (dig: (question: string) => Promise<string>) => Promise<void>) {
  using server = createNamedNamespace(SERVER);
  createNamedNamespace(CLIENT).close();
  await using watcher = new Watcher();
  const resolver = { ...hostResolver(watcher), servers: () => ["127.0.0.1"] };
  const names = new NameServer({ resolver, clock: systemClock, random: systemRandom });
  const endpoints = Array.from({ length: MANY }, (_, at) => endpointOf(1, 2 + at, null, ["many"]));
  const [client] = endpoints;
  assert.ok(client !== undefined);
  names.update(projectionOf(networkOf(1, "shop", endpoints)), [localOf("client", 1, 2)]);
  try {
    await run(`
      ip -n ${SERVER} link add veth0 type veth peer name eth0 netns ${CLIENT}
      ip -n ${SERVER} address add 10.64.1.1/24 dev veth0
      ip -n ${SERVER} link set veth0 up
      ip -n ${CLIENT} address add ${client.ip}/24 dev eth0
      ip -n ${CLIENT} link set eth0 up`);
    const close = new MachineNameService(watcher, names).open(server, idOf(1), "10.64.1.1");
    try {
      await test((question) =>
        run(`ip netns exec ${CLIENT} dig +tries=1 +time=5 @10.64.1.1 ${question}`)
      );
    } finally {
      close();
    }
  } finally {
    for (const name of [SERVER, CLIENT]) deleteNamedNamespace(name);
  }
}

Deno.test(
  "a name with many addresses has as many as fit by UDP, and all by TCP",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withServer(async (dig) => {
      const count = (text: string) => text.match(/^many\.\s+0\s+IN\s+A\s/gm)?.length;
      const plain = await dig("+ignore +noedns many");
      assert.match(plain, /flags: qr aa tc rd ra;/);
      assert.equal(count(plain), 30);
      const extended = await dig("+ignore +bufsize=4096 many");
      assert.match(extended, /flags: qr aa tc rd ra;/);
      assert.equal(count(extended), 74);
      // dig asks again by TCP.
      assert.equal(count(await dig("many")), MANY);
    }),
);

Deno.test(
  "other names come from the host's name server, as it answers them by UDP and TCP",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withServer(async (dig) => {
      await run("ip link set lo up");
      const program = fileURLToPath(new URL("../lab/traffic/host_resolver.ts", import.meta.url));
      const args = ["run", "-A", "--quiet", program];
      await using _resolver = new Deno.Command(Deno.execPath(), { args, stdin: "null" }).spawn();
      await run("until dig +short +tries=1 +time=1 @127.0.0.1 ready; do :; done");
      for (const question of ["www.example", "+tcp www.example", "big.example"]) {
        assert.match(await dig(question), /\sA\s+203\.0\.113\.5$/m, question);
      }
      // Without this option, dig asks again by TCP.
      assert.match(await dig("+ignore big.example"), /flags: qr tc rd ra; QUERY: 1, ANSWER: 0/);
    }),
);
