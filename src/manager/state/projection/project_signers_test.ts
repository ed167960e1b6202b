import assert from "node:assert/strict";
import { Level } from "../../../protocol/mod.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { projected } from "../testing/projection.ts";

Deno.test("a network names the hosts that sign statements, unless hosts must not work offline", () => {
  const c = new StateConversation();
  for (
    const line of [
      `init host1 level=${Level.services}`,
      "token token",
      "join host2",
      "network shop",
      "endpoint shop/-a@host1 shop/-b@host2",
    ]
  ) c.say(line);
  const signers = () => projected(c, "host1").networks[0].signers?.map(({ nodeId }) => nodeId);
  const id = idOf("host2");
  for (const featureLevel of [Level.services, Level.edge, Level.services]) {
    const facts = { ...c.state.nodes.get(id).facts, featureLevel };
    const { outcome, changed } = c.apply({ kind: "node.describe", body: { id, facts } });
    assert(outcome.ok && [...changed.nodes].includes(idOf("host1")), JSON.stringify(outcome));
    assert.equal(signers().includes(id), featureLevel === Level.services);
  }
  c.apply({ kind: "cluster.update", body: { settings: { workAlone: "off" } } });
  assert.equal(signers(), undefined);
});
