// needs: root
import assert from "node:assert/strict";
import { holdPort, openCurrentNamespace } from "../mod.ts";

function hold(protocol: "tcp" | "udp", port: number, address: string | null = null) {
  using namespace = openCurrentNamespace();
  return holdPort({ namespace, protocol, address, port });
}

function mustHold(...port: Parameters<typeof hold>) {
  const held = hold(...port);
  assert(typeof held !== "string", `${held}`);
  return held;
}

Deno.test("a held TCP port belongs to no other program until it is given back", () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  assert.equal(hold("tcp", port), "taken");
  listener.close();
  const held = mustHold("tcp", port);
  assert.throws(() => Deno.listen({ hostname: "127.0.0.1", port }), Deno.errors.AddrInUse);
  held.close();
  Deno.listen({ hostname: "127.0.0.1", port }).close();
});

Deno.test("a TCP port can be held at once after its server has ended", async () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  const [client, server] = await Promise.all([Deno.connect({ port }), listener.accept()]);
  // The side that closes first keeps the connection in TIME_WAIT.
  server.close();
  await client.read(new Uint8Array(1));
  client.close();
  listener.close();
  mustHold("tcp", port).close();
});

Deno.test("a UDP port can be held only once", () => {
  const held = mustHold("udp", 45_321);
  assert.equal(hold("udp", 45_321), "taken");
  held.close();
  mustHold("udp", 45_321).close();
});

Deno.test("a port cannot be held on an address that the host does not have", () => {
  assert.equal(hold("tcp", 45_321, "192.0.2.77"), "no-address");
});
