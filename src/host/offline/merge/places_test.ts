import assert from "node:assert/strict";
import { idOf, StateConversation } from "../../../manager/state/testing/conversation.ts";
import { Level, takenNames } from "../../../protocol/mod.ts";
import { withPlaces } from "./places.ts";

Deno.test("a host refuses exactly the names that the leader would", () => {
  const all = [null, "a", "b"].flatMap((name) =>
    [[], ["a"], ["b"], ["a", "b"]].map((aliases) => ({ name, aliases }))
  );
  for (
    const [held, asked, host] of all.flatMap((one) =>
      all.flatMap((other) => [[one, other, "host1"], [one, other, "host2"]])
    )
  ) {
    const c = new StateConversation();
    for (
      const line of [`init host1 level=${Level.edge}`, "token token", "join host2", "network shop"]
    ) c.say(line);
    const claims = [{ ...held, nodeId: idOf("host1") }, { ...asked, nodeId: idOf(host) }];
    const outcomes = claims.map(({ name, ...rest }, at) =>
      c.apply({
        kind: "endpoints.create",
        body: {
          endpoints: [{
            id: idOf(`${at}`),
            networkId: idOf("shop"),
            ...rest,
            ...(name && { name }),
          }],
        },
      }).outcome.ok
    );
    assert.deepEqual(
      outcomes,
      [true, takenNames(claims[1], claims[0]).length === 0],
      Deno.inspect(claims),
    );
  }
});

Deno.test("a peer names only its own spares, and takes no name from a different host", () => {
  const endpoint = (id, nodeId, more) => ({
    id,
    nodeId,
    name: null,
    aliases: [],
    ports: [],
    ...more,
  });
  const endpoints = [
    endpoint("1", "peer", { isSpare: true }),
    endpoint("2", "peer", { isSpare: true }),
    endpoint("3", "peer", { name: "stock", aliases: ["old"] }),
    endpoint("4", "peer", { name: "till" }),
    endpoint("5", "third", { isSpare: true }),
    endpoint("6", "third", { name: "bank" }),
  ];
  const projection = {
    node: { id: "own" },
    ingress: [],
    networks: [{ endpoints, spareHosts: [] }],
  };
  const said = (name, ...aliases) => ({ name, aliases });
  const heard = {
    1: said("bank", "bank", "new"),
    2: said("stock"),
    4: said("admin"),
    5: said("admin"),
  };
  const named = withPlaces(projection, new Map(), new Map([["peer", heard]])).networks[0].endpoints;
  assert.deepEqual(
    named.map(({ name, aliases }) => ({ name, aliases })),
    [said(null, "new"), said("stock"), said(null), said("till"), said(null), said("bank")],
  );
});

Deno.test("a spare of a different site gets no name that would give it rights", () => {
  const endpoints = [{ id: "1", nodeId: "peer", name: null, aliases: [], isSpare: true }];
  const places = { running: { 1: { name: "admin", aliases: [] } }, isWhole: true };
  const nameIn = (site, defaultAction) => {
    const sites = {
      own: "shop",
      hosts: [{ nodeId: "own" }, { nodeId: "peer", site, index: 2 }],
      nearOnly: [],
    };
    const projection = {
      node: { id: "own" },
      sites,
      networks: [{ endpoints, rules: { defaultAction } }],
    };
    return withPlaces(projection, new Map(), new Map(), new Map([["peer", { places }]])).networks[0]
      .endpoints[0].name;
  };
  assert.deepEqual([nameIn("shop", "deny"), nameIn("depot", "count"), nameIn("depot", "deny")], [
    "admin",
    "admin",
    null,
  ]);
});
