// needs: root netns
import assert from "node:assert/strict";
import { IpAddress } from "../../src/base/mod.ts";
import {
  Connection,
  createLink,
  decodeNotifications,
  replaceNeighbour,
  RTNLGRP_NEIGH,
} from "../../src/lib/netlink/mod.ts";
import {
  createNamedNamespace,
  deleteNamedNamespace,
  openNetlinkSocket,
  Watcher,
} from "../../src/lib/sys/mod.ts";
import { waitFor } from "../lab/cluster/wait.ts";

Deno.test(
  "a watcher can leave out the changes of one socket",
  { sanitizeOps: true, sanitizeResources: true },
  async () => {
    const namespaceName = `notifications-test-${Deno.pid}`;
    const namespace = createNamedNamespace(namespaceName);
    await using watcher = new Watcher();
    const sockets = [0, 1].map(() => openNetlinkSocket({ family: "route", namespace }));
    const connections = sockets.map((socket) => new Connection(socket));
    try {
      const [own, other] = connections;
      const [{ portId } = { portId: 0 }] = sockets;
      assert(own !== undefined && other !== undefined);
      own.request(createLink({ name: "bridge9", index: 7, up: true, kind: { kind: "bridge" } }));
      const received = new Map<string, string[]>([["all", []], ["others", []]]);
      const follow = (name: string, more: { readonly notCausedBy?: number }) =>
        watcher.subscribe(
          { family: "route", namespace, namespaces: "own", groups: [RTNLGRP_NEIGH], ...more },
          {
            onDatagram: (datagram) => {
              for (const notification of decodeNotifications(datagram)) {
                if (notification.kind !== "neighbour") continue;
                received.get(name)?.push(`${notification.neighbour.address}`);
              }
            },
            onOverrun: () => assert.fail("nothing was lost"),
          },
        );
      follow("all", {});
      follow("others", { notCausedBy: portId });
      const set = (connection: Connection, ip: string) => {
        const address = IpAddress.parse(ip);
        connection.request(
          replaceNeighbour({ index: 7, address, mac: "02:00:00:00:00:01", state: "permanent" }),
        );
      };
      set(own, "192.0.2.1");
      set(other, "192.0.2.2");
      set(own, "192.0.2.3");
      set(other, "192.0.2.4");
      await waitFor("the last to be received", () => received.get("others")?.includes("192.0.2.4"));
      assert.deepEqual(received.get("others"), ["192.0.2.2", "192.0.2.4"]);
      await waitFor("all to be received", () => received.get("all")?.length === 4);
    } finally {
      for (const connection of connections) connection.close();
      namespace.close();
      deleteNamedNamespace(namespaceName);
    }
  },
);
