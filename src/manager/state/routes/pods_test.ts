import assert from "node:assert/strict";
import { encodeNews } from "../../../base/mod.ts";
import { idOf, type StateConversation } from "../testing/conversation.ts";
import { NOTHING_INSTALLED, project } from "../mod.ts";
import { projected } from "../testing/projection.ts";
import { assertDone, assertRefused, joinOf, routable } from "../testing/routes.ts";
import { sayAll } from "../testing/sites.ts";

const PODS = "network pods pods=10.244.0.0/16";

function enable(n: number, network = "pods"): string {
  return `endpoint ${network}/${network}${n}@host${n} isHost=yes hasPods=yes by=worker`;
}

function prefixOf({ state }: StateConversation, hostname: string): string | undefined {
  return state.routes(idOf("pods")).find(({ nodeId }) => nodeId === idOf(hostname))?.prefix;
}

Deno.test("each node gets a prefix of its own, and other hosts learn only the ranges", () => {
  const talk = routable(
    PODS,
    "endpoint pods/a@host1 isHost=yes hasPods=yes pods/b@host2 isHost=yes hasPods=yes",
  );
  const { routes, kubernetes } = projected(talk, "host2").networks[0] ?? {};
  assert.deepEqual(routes, [
    { prefix: "10.244.0.0/24", endpointId: idOf("a"), isPods: true },
    { prefix: "10.244.1.0/24", endpointId: idOf("b"), isPods: true },
  ]);
  assert.deepEqual(kubernetes, { podRange: "10.244.0.0/16", serviceRange: "10.96.0.0/12" });
  const { subnets, serviceRanges, lans } = projected(talk, "host3");
  assert.deepEqual([subnets, serviceRanges, lans], [["10.64.0.0/24", "10.244.0.0/16"], [
    "10.96.0.0/12",
  ], undefined]);
});

Deno.test("a worker gets a prefix only on one pod network that allows it", () => {
  const talk = routable(`${PODS} allow=host2`, "network more pods=10.245.0.0/16", "network shop");
  assertRefused(talk, enable(3), /^node-not-allowed/);
  assertRefused(talk, enable(3, "shop"), /shop is not a pod network/);
  assertRefused(talk, "endpoint pods/web@host2 hasPods=yes", /Only a host's interface/);
  assertRefused(
    talk,
    "endpoint pods/a@host2 isHost=yes hasPods=yes more/b@host2 isHost=yes hasPods=yes",
    /^in-use/,
  );
  assertDone(talk, enable(2), "endpoint pods/web@host2", "endpoint more/own@host2 isHost=yes");
  assertRefused(talk, "pods web on", /Only a host's interface/);
  assertRefused(talk, "pods own on", /host2 has its pods on pods/);
  assertDone(talk, "drop pods2", "pods own on");
});

Deno.test("a node keeps its prefix while it has no pods, and the prefix is closed", () => {
  const talk = routable(PODS, enable(1), enable(2));
  const endpointOf = () => projected(talk, "host1").networks[0]?.routes?.[1]?.endpointId;
  assertRefused(talk, "unroute pods 10.244.1.0/24", /^in-use: The pods on host2/);
  assertDone(talk, "pods pods2 off");
  assert.equal(endpointOf(), null);
  assertDone(talk, "drop pods2", enable(3), "endpoint pods/again@host2 isHost=yes");
  assert.equal(endpointOf(), null);
  assertRefused(talk, "route pods 10.244.1.0/24 @host2", /overlaps the pod range/);
  assertDone(talk, "pods again on", "pods again on");
  assert.deepEqual([prefixOf(talk, "host2"), endpointOf()], ["10.244.1.0/24", idOf("again")]);
});

Deno.test("a freed prefix comes last, and a full range takes none from a node", () => {
  const talk = routable(
    "network pods pods=10.244.0.0/24",
    ...["host4", "host5", "host6"].map(joinOf),
  );
  assertDone(talk, enable(1), enable(2), "remove host2", enable(3), enable(4), enable(5));
  assert.deepEqual(
    ["host1", "host3", "host4", "host5"].map((host) => prefixOf(talk, host)),
    ["10.244.0.0/26", "10.244.0.128/26", "10.244.0.192/26", "10.244.0.64/26"],
  );
  assertRefused(talk, enable(6), /^subnet-exhausted .*All 4 prefixes .* Remove a node/);
  assertDone(talk, "drop pods3");
  assertRefused(talk, enable(6), /Those of host3 are not in use/);
  assertDone(talk, "unroute pods 10.244.0.128/26", enable(6));
  assert.equal(prefixOf(talk, "host6"), "10.244.0.128/26");
  assertRefused(talk, "network tiny pods=10.245.0.0/27", /too small/);
});

Deno.test("a command that is refused for a later endpoint takes no prefix", () => {
  const talk = routable(PODS);
  assertRefused(
    talk,
    "endpoint pods/a@host1 isHost=yes hasPods=yes pods/b@host1 ip=10.9.9.9",
    /^address-outside/,
  );
  assertDone(talk, enable(2));
  assert.equal(prefixOf(talk, "host2"), "10.244.0.0/24");
});

Deno.test("a pod network has addresses for 1,000 nodes, and one more node is little news", () => {
  const talk = routable("network pods pods=10.244.0.0/14");
  for (let n = 4; n <= 1000; n++) {
    sayAll(talk, `${joinOf(`host${n}`)} vtep=172.16.${n >> 8}.${n & 255}`, enable(n));
  }
  const before = project(talk.state, idOf("host4"), NOTHING_INSTALLED);
  const applied = talk.apply(talk.command("endpoint", enable(2).split(" ").slice(1)));
  const after = project(talk.state, idOf("host4"), NOTHING_INSTALLED);
  assert.ok(applied.outcome.ok && !applied.changed.allNodes && after !== null);
  const [news, whole] = [encodeNews(after, before).length, encodeNews(after, null).length];
  assert.ok(news < whole / 20, `${news} of ${whole} bytes`);
});

Deno.test("the refusal to delete a network says how its hosts leave it", () => {
  const talk = routable(PODS, enable(1), enable(2));
  assertRefused(
    talk,
    "delete pods",
    /first\. On its Kubernetes nodes \(2\), run `agent kubernetes disable` \|/,
  );
  assertDone(talk, "endpoint pods/own@host3 isHost=yes");
  assertRefused(
    talk,
    "delete pods",
    /On its hosts \(1\), run `agent host detach pods`\. On its Kubernetes nodes/,
  );
});
