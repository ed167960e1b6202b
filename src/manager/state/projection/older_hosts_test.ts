import assert from "node:assert/strict";
import { Level, OWN_LEVEL } from "../../../protocol/mod.ts";
import { internalsOf } from "../cluster_state.ts";
import { idOf } from "../testing/conversation.ts";
import { fleetAfter, sayAll } from "../testing/fleet.ts";
import { projected } from "../testing/projection.ts";
import { OLDER_HOSTS } from "./older_hosts.ts";

/** The withheld rows, as their paths with their levels. With a value, only those that it has. */
function withheldIn(rows, value, path = "") {
  return Object.entries(rows).flatMap(([key, row]) => {
    const [stance, below = {}] = Array.isArray(row) ? row : [row];
    const found = value === undefined
      ? [undefined]
      : [typeof value === "string" ? value === key || null : value[key]].flat().filter((one) =>
        (one ?? null) !== null
      );
    return found.flatMap((one) => [
      ...stance.is === "withheld" ? [[`${path}.${key}`, stance.level]] : [],
      ...withheldIn(below, one, `${path}.${key}`),
    ]);
  });
}

const PORT = { protocol: "tcp", port: 80 };
const command = (kind, body) => (talk) =>
  assert.match(talk.format(talk.apply({ kind, body })), / rev /);
const service = (more) =>
  command("service.set", { networkId: idOf("x"), name: "web", ports: [PORT], ...more });
const check = (more) => service({ check: { port: 80, path: "/", ...more } });
const lines = (...all) => (talk) => sayAll(talk, ...all);

/** Each gives the network `x` one feature. */
const SAMPLES = [
  lines("endpoint x/till@shop1a"),
  lines("route x 192.168.7.0/24 a@cloud1"),
  lines("endpoint x/gate@cloud1 isHost=yes", "route x 10.200.7.0/24 @cloud1 to=192.168.7.0/24"),
  lines("change x default=deny"),
  lines("change x egress=deny"),
  command("network.update", { id: idOf("x"), ingress: "deny" }),
  command("network.update", { id: idOf("x"), banned: ["203.0.113.9"] }),
  command("network.update", { id: idOf("x"), grow: true }),
  command("network.update", { id: idOf("x"), secret: "A".repeat(43) }),
  lines("change x ipv6=yes"),
  lines("change x multicast=100"),
  lines(
    "network pods pods=10.244.0.0/16 services=10.112.0.0/16",
    "endpoint pods/node@cloud2 isHost=yes",
  ),
  service({ ports: [{ ...PORT, targetPort: 8080 }] }),
  service({ ports: [{ ...PORT, lastPort: 90 }] }),
  service({ affinity: "client-ip" }),
  service({ keepsSource: true, published: [{ ...PORT, hostPort: 8080 }] }),
  check({ isHttps: true }),
  check({ host: "web.example" }),
  check({ intervalMs: 5000 }),
  check({ timeoutMs: 5000 }),
];

function scene() {
  return fleetAfter("network x allow=cloud1,cloud2 having=role:shop", "endpoint x/a@cloud1");
}

Deno.test("no host gets a field that is withheld from its level, and each such field has a sample", () => {
  const sampled = new Set();
  for (const sample of SAMPLES) {
    const talk = scene();
    sayAll(talk, "endpoint x/b@cloud2");
    sample(talk);
    const all = withheldIn(OLDER_HOSTS, projected(talk, "cloud2"));
    for (const [path] of all) sampled.add(path);
    for (const [path, level] of all) {
      sayAll(talk, `describe cloud2 level=${level - 1}`);
      const got = withheldIn(OLDER_HOSTS, projected(talk, "cloud2")).map(([one]) => one);
      assert(!got.includes(path), `a host of level ${level - 1} gets ${path}`);
    }
  }
  assert.deepEqual(withheldIn(OLDER_HOSTS).filter(([path]) => !sampled.has(path)), []);
});

Deno.test("a host of 0.4.0 gets no endpoint on a network with a service that it would misread", () => {
  const talk = scene();
  service({ ports: [{ ...PORT, targetPort: 8080 }] })(talk);
  sayAll(talk, `describe cloud2 level=${Level.services}`);
  assert.match(talk.say("endpoint x/b@cloud2"), /upgrade-needed.*a target port.*Upgrade cloud2/);
  sayAll(talk, `describe cloud2 level=${OWN_LEVEL}`, "endpoint x/b@cloud2");
});

Deno.test("below level 12 that endpoint is made, as by a manager of 0.5.0, but its host does not get the network", () => {
  const talk = fleetAfter();
  internalsOf(talk.state).tables.level = Level.spokes;
  sayAll(talk, "network x", `describe cloud2 level=${Level.services}`);
  service({ affinity: "client-ip" })(talk);
  sayAll(talk, "endpoint x/b@cloud2");
  assert.deepEqual(projected(talk, "cloud2").networks, []);
});
