/** Counts the items of long lists into which one change looks, from the leader's state to the requests for the kernel. */
import assert from "node:assert/strict";
import { HandClock } from "../../../src/base/testing/clock.ts";
import { keepingLogger } from "../../../src/base/testing/logger.ts";
import { LastingNames } from "../../../src/host/names/lasting_names.ts";
import { NameServer } from "../../../src/host/names/server/name_server.ts";
import { KeptProjection } from "../../../src/host/offline/kept/kept_projection.ts";
import { statementPeersOf } from "../../../src/host/offline/statement/peers.ts";
import { EMPTY_SANDBOX } from "../../../src/kernel/networks/model.ts";
import { planEntries } from "../../../src/kernel/networks/plan_entries.ts";
import { reshapeNftTable } from "../../../src/lib/netlink/mod.ts";
import { idOf } from "../../../src/manager/state/testing/conversation.ts";
import { fleetAfter, sayAll } from "../../../src/manager/state/testing/fleet.ts";
import { OWN_LEVEL } from "../../../src/protocol/mod.ts";
import { Follower } from "./follower.ts";

const [HOSTS, EACH] = [40, 50];
/** Minimum length of a list whose items are watched. */
const LONG = HOSTS * EACH / 2;
/** A change reads its host's endpoints on the leader, one or two pieces, and a few binary searches. A pass reads 2,000. */
const MAX_VISITS = 400;

/** Notes each read of an item of the long lists in a value. */
function watch(value, visited, seen = new Set()) {
  if (value === null || typeof value !== "object" || seen.has(value)) return;
  seen.add(value);
  if (!Array.isArray(value) || value.length < LONG) {
    for (const inner of Object.values(value)) watch(inner, visited, seen);
    return;
  }
  for (const item of value.filter((one) => !seen.has(one))) {
    seen.add(item);
    for (const [key, member] of Object.entries(item)) {
      Object.defineProperty(item, key, { get: () => (visited.add(item), member) });
    }
  }
}

function directory() {
  const files = { writtenBytes: 0, read: () => null, remove() {} };
  files.replace = (_, bytes) => void (files.writtenBytes += bytes.length);
  return files;
}

/** An encrypted network with IPv6, rules, a service, a kept place and spokes. Ten endpoints share each alias. */
function largeFleet() {
  const talk = fleetAfter(
    "network big subnet=10.80.0.0/16 encrypted=yes ipv6=yes having=role:shop",
  );
  for (let host = 0; host < HOSTS; host++) {
    const made = Array.from({ length: EACH }, (_, at) => host * EACH + at).map((number) =>
      `endpoint big/e${number}@h${host} aliases=app${number % (HOSTS * EACH / 10)}`
    );
    sayAll(
      talk,
      `token t${host}`,
      `join h${host} token=t${host} level=${OWN_LEVEL} labels=role:shop vtep=10.1.0.${
        host + 1
      } control=10.1.0.${host + 1}:7443`,
      `publish h${host}`,
      ...made,
    );
  }
  sayAll(
    talk,
    "endpoint big/till@shop1a",
    "endpoint big/till@shop2a id=till2",
    "change big default=deny",
    "rule big app1 app2",
  );
  const ports = [{ protocol: "tcp", port: 80 }];
  for (
    const command of [
      { kind: "service.set", body: { networkId: idOf("big"), name: "app1", ports } },
      {
        kind: "places.report",
        body: { nodeId: idOf("h3"), stopped: [idOf("e160")], released: [] },
      },
    ]
  ) assert(talk.apply(command).outcome.ok);
  return talk;
}

for (const hostname of ["h0", "shop1a"]) {
  Deno.test(`one change looks into few of 2,000 endpoints, and rewrites no file: ${hostname}`, () => {
    const [talk, follower, clock, files] = [
      largeFleet(),
      new Follower(idOf(hostname)),
      new HandClock(),
      directory(),
    ];
    const ports = { files, runFiles: files, clock, logger: keepingLogger() };
    const kept = new KeptProjection({ ...ports, store: { mark() {} }, bootId: "boot" });
    const server = new NameServer({ resolver: {}, clock, random: {} });
    const names = new LastingNames({ ...ports, server });
    let before = null;
    const step = () => {
      const now = follower.follow(talk.state);
      kept.keep(now.leader);
      names.update(now.merged, []);
      clock.pass(60_000);
      statementPeersOf(now.leader);
      const tablesOf = ({ filters, rules }) =>
        [...filters, ...rules].filter(Boolean).map((one) => ({
          family: "inet",
          name: "table",
          ...one,
        }));
      const requests = before === null
        ? []
        : tablesOf(now).flatMap((table, at) => reshapeNftTable(tablesOf(before)[at], table));
      const [network] = now.desired.networks;
      const checked = before && { network: before.desired.networks[0], localMacs: new Set() };
      const far = network.far ? { index: 2, name: "far" } : null;
      planEntries(network, new Map(), EMPTY_SANDBOX, { index: 1, name: "near" }, far, checked);
      before = now;
      return requests;
    };
    step();
    // An index is made when it is first needed.
    for (
      const line of [
        "endpoint big/warm@h0 ports=81:80",
        "endpoint big/warm2@shop1b",
        "endpoint big/cold@h9",
        "drop cold",
      ]
    ) {
      sayAll(talk, line);
      step();
    }
    const visited = new Set();
    watch([before, talk.state.endpointsOf(idOf("big"))], visited);
    for (
      const line of [
        "endpoint big/plain@h7",
        "endpoint big/replica@h8 aliases=app1",
        "endpoint big/own@h0 ports=8080:80",
        "endpoint big/far@shop1b",
        "drop e1",
        "drop e777",
      ]
    ) {
      visited.clear();
      const writtenBytes = files.writtenBytes;
      sayAll(talk, line);
      assert(step().length > 0, `${line}: the kernel gets nothing`);
      assert(visited.size > 0 && visited.size <= MAX_VISITS, `${line}: ${visited.size} items`);
      assert(
        files.writtenBytes - writtenBytes < 40_000,
        `${line}: ${files.writtenBytes - writtenBytes} bytes`,
      );
    }
  });
}

Deno.test("a change of one network builds no other network again", () => {
  const talk = fleetAfter(
    "change pos default=deny",
    "rule pos web db",
    "endpoint pos/web@cloud1 ports=80:80",
    "endpoint pos/db@cloud2",
    "endpoint plain/app@cloud1",
  );
  const follower = new Follower(idOf("cloud1"));
  const grants = () =>
    Object.fromEntries(
      follower.follow(talk.state).desired.networks.map((one) => [one.name, one.grants]),
    );
  const before = grants();
  sayAll(talk, "endpoint plain/cache@cloud2");
  const after = grants();
  assert.notEqual(after.plain, before.plain);
  assert(after.pos !== undefined && after.pos === before.pos);
});
