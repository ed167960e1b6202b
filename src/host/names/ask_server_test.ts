// needs: root netns
import assert from "node:assert/strict";
import { Connection, setLink } from "../../lib/netlink/mod.ts";
import {
  createNamedNamespace,
  deleteNamedNamespace,
  openNetlinkSocket,
  Watcher,
} from "../../lib/sys/mod.ts";
import { askByUdp } from "./ask_server.ts";
import { makeQuery } from "./testing/messages.ts";

Deno.test("a query that a server has dropped is sent again, and one without a route fails at once", async () => {
  const name = `ask-server-${Deno.pid}`;
  using namespace = createNamedNamespace(name);
  // The open namespace outlives its name.
  deleteNamedNamespace(name);
  const connection = new Connection(openNetlinkSocket({ family: "route", namespace }));
  connection.request(setLink("lo", { up: true }));
  connection.close();
  await using watcher = new Watcher();
  let received = 0;
  const listener = watcher.openDatagrams(
    { namespace, ip: "127.0.0.1", port: 53 },
    (query, from) => {
      if (received++ > 0) listener.send(query, from);
    },
  );
  const query = makeQuery("www.example");
  const ask = (server: string) =>
    askByUdp(watcher, { namespace, ip: "0.0.0.0", port: 0 }, {
      server,
      transport: "udp",
      query,
      isReply: () => true,
      signal: new AbortController().signal,
    });
  assert.deepEqual(await ask("127.0.0.1"), query);
  await assert.rejects(ask("192.0.2.53"), /Cannot send/);
});
