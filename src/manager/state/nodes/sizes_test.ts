import assert from "node:assert/strict";
import { StateConversation } from "../testing/conversation.ts";
import { propose } from "../mod.ts";
import { MAX_NETWORK_HOSTS, MAX_WORKERS } from "./sizes.ts";

Deno.test("a leader proposes no worker and no host of a network beyond its limits, and a cluster keeps what it has", () => {
  const talk = new StateConversation();
  const commandOf = (line: string) =>
    talk.command(line.split(" ")[0] ?? "", line.split(" ").slice(1));
  const apply = (line: string) => assert(talk.apply(commandOf(line)).outcome.ok, line);
  const refusal = (line: string) => {
    const envelope = { requestId: "r", principal: "p", bodyHash: "h", from: 0, at: 0, steadyMs: 0 };
    const proposal = propose(talk.state, commandOf(line), envelope);
    return "rejection" in proposal
      ? `${proposal.rejection.code}: ${proposal.rejection.message}`
      : null;
  };
  const join = (number: number) => `join w${number} vtep=198.18.${number >> 8}.${number & 255}`;
  for (const line of ["init m1", "token token uses=20000", "network shop subnet=10.80.0.0/16"]) {
    apply(line);
  }

  for (let number = 1; number < MAX_WORKERS; number++) apply(join(number));
  assert.equal(refusal(join(MAX_WORKERS)), null);
  apply(join(MAX_WORKERS));
  assert.match(
    refusal(join(MAX_WORKERS + 1)) ?? "",
    /^quota-exceeded: The cluster has reached its limit of 10000 workers/,
  );
  assert.equal(refusal(join(MAX_WORKERS)), null, "a host that has lost the answer");
  assert.equal(refusal(`${join(MAX_WORKERS + 1)} role=manager`), null);
  apply(join(MAX_WORKERS + 1));

  const endpoint = (name: string, number: number) => `endpoint shop/${name}@w${number}`;
  for (let number = 1; number <= MAX_NETWORK_HOSTS; number++) apply(endpoint(`e${number}`, number));
  const further = endpoint("further", MAX_NETWORK_HOSTS + 1);
  assert.match(
    refusal(further) ?? "",
    /^quota-exceeded: .* 3000 hosts/,
  );
  apply(further);
  assert.equal(
    refusal(endpoint("second", MAX_NETWORK_HOSTS + 1)),
    null,
    /a host that is already on it/,
  );
});
