// uses: ipv6
import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { systemClock } from "../../lib/sys/mod.ts";
import { PortRelays } from "./port_relay.ts";

const open = (protocol: "tcp" | "udp", port: number, from = "::1") =>
  new PortRelays(systemClock, { ofPort: 1, ofHost: 1 })
    .open({ protocol, port, from, to: "127.0.0.1" }, (make) => make());

const buffer = new Uint8Array(8);

Deno.test("a relayed connection can end in one direction, and one beyond the limit is closed", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const at = { hostname: "::1", port: listener.addr.port };
  const relay = open("tcp", at.port);
  using client = await Deno.connect(at);
  using server = await listener.accept();
  using further = await Deno.connect(at);
  assert.equal(await further.read(buffer), null);
  await client.closeWrite();
  assert.equal(await server.read(buffer), null);
  await server.write(Uint8Array.of(7));
  assert.equal(await client.read(buffer), 1);
  relay.close();
  assert.equal(await client.read(buffer), null);
});

Deno.test("a UDP client beyond the limit takes the place of an earlier one", async () => {
  const server = createSocket("udp4");
  server.on("message", (data, { address, port }) => server.send(data, port, address));
  await once(server.bind(0, "127.0.0.1"), "listening");
  const { port } = server.address();
  const relay = open("udp", port);
  const [one, other] = [createSocket("udp6"), createSocket("udp6")];
  for (const [client, text] of [[one, "a"], [other, "b"], [one, "c"]] as const) {
    client.send(text, port, "::1");
    assert.equal(`${(await once(client, "message"))[0]}`, text);
  }
  for (const each of [relay, server, one, other]) each.close();
});

Deno.test("a relay that cannot listen says so at once", () => {
  for (const protocol of ["tcp", "udp"] as const) {
    assert.throws(
      () => open(protocol, 45_322, "2001:db8::77"),
      /Cannot assign requested address|EADDRNOTAVAIL|not supported|EAFNOSUPPORT/,
    );
  }
});
