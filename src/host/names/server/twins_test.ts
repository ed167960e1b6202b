import assert from "node:assert/strict";
import { TYPES } from "../testing/messages.ts";
import { answerQuestion } from "./answer.ts";
import { NamedNetwork } from "./directory.ts";

const SERVICE = {
  name: "db",
  ip: "10.0.2.254",
  ports: [{ protocol: "tcp", port: 5432 }],
  failsClosed: true,
};

/** The second endpoint of the service's network fails its check. */
function networksOf(namesOf) {
  const choice = {
    readinessOf: (id) => id === "2.3" ? "check-failed" : undefined,
    lacksVirtualIps: false,
  };
  return ["app_backup", "app_default"].map((name, at) => {
    const net = at + 1;
    const endpoints = [2, 3].map((n) => ({
      id: `${net}.${n}`,
      ip: `10.0.${net}.${n}`,
      nodeId: `node${n}`,
      ...namesOf(n, net),
    }));
    const network = {
      id: name,
      name,
      subnet: `10.0.${net}.0/24`,
      endpoints,
      services: net === 2 ? [SERVICE] : [],
    };
    return new NamedNetwork(network, { goneForMs: () => null }, choice);
  });
}

const ask = (name, networks) =>
  answerQuestion({ name, type: TYPES.A, recordClass: 1 }, networks, { below: () => 0 }).records.map(
    ({ data }) => data.join("."),
  );

Deno.test("a service decides among its containers on an earlier network, too", () => {
  for (
    const namesOf of [
      (n) => ({ name: `db${n}`, aliases: ["db", `0123456789a${n}`] }),
      () => ({ name: "app-db-1", aliases: ["app-db-1", "db"] }),
    ]
  ) {
    const networks = networksOf(namesOf);
    assert.deepEqual(
      ["db", "app_db", "db.app_backup", "tasks.db"].map((name) => ask(name, networks)),
      [
        [SERVICE.ip],
        [SERVICE.ip],
        ["10.0.1.2"],
        ["10.0.1.2", "10.0.1.3"],
      ],
    );
  }
});

Deno.test("a service does not take the clients of different workloads with its name", () => {
  for (
    const namesOf of [
      (n, net) => ({ name: "db", aliases: ["db", `0123456789${net}${n}`] }),
      () => ({ name: "db", aliases: ["db"] }),
    ]
  ) {
    assert.deepEqual(ask("db", networksOf(namesOf)), ["10.0.1.2", "10.0.1.3"]);
  }
});
