import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../../protocol/mod.ts";
import { idOf } from "../testing/conversation.ts";
import { fleetAfter } from "../testing/fleet.ts";

for (
  const [what, fields, isDelayed] of [
    ["a new name", { name: "fresh" }, true],
    ["an endpoint that resumes unchanged", { id: idOf("web"), name: "web", resumes: true }, true],
    ["a name taken from a silent host", { name: "api" }, false],
    ["an alias taken from a silent host", { name: "fresh", aliases: ["api"] }, false],
    ["a running endpoint that resumes under another name", {
      id: idOf("web"),
      name: "fresh",
      resumes: true,
    }, false],
  ]
) {
  Deno.test(`peers ${isDelayed ? "may learn late" : "learn at once"} of ${what}`, () => {
    const talk = fleetAfter(
      `join cloud3 level=${OWN_LEVEL}`,
      "network bank default=deny",
      "rule bank api db",
      "rule bank web db",
      "endpoint bank/db@cloud1 bank/api@cloud2 bank/web@cloud3 bank/job@cloud3",
    );
    const { kind, body } = talk.command("endpoint", ["bank/next@cloud3"]);
    const endpoints = [{ ...body.endpoints[0], ...fields }];
    const { outcome, changed } = talk.apply({
      kind,
      body: { endpoints, silentNodes: [idOf("cloud2")] },
    });
    assert(outcome.ok, JSON.stringify(outcome));
    assert(changed.nodes.has(idOf("cloud1")));
    assert.equal(changed.patientNodes?.has(idOf("cloud1")) ?? false, isDelayed);
  });
}

for (
  const [what, network, endpoint, isDelayed] of [
    ["on a network that allows everything", "default=allow", "cloud2", true],
    ["on a network that denies by default", "default=deny", "cloud2", false],
    ["on a network with restricted egress", "egress=deny", "cloud2", false],
    ["with a published port", "default=allow", "cloud2 ports=80:80", false],
    ["that was the last one of its host", "default=allow", "cloud3", false],
  ]
) {
  Deno.test(`peers ${isDelayed ? "may learn late" : "learn at once"} of the end of an endpoint ${what}`, () => {
    const [id, nodeId] = [idOf("web"), idOf(endpoint.split(" ")[0])];
    const deleted = { kind: "endpoints.delete", body: { ids: [id] } };
    const stopped = { kind: "places.report", body: { nodeId, stopped: [id], released: [] } };
    for (const command of [deleted, stopped]) {
      const { changed } = fleetAfter(
        `join cloud3 level=${OWN_LEVEL}`,
        `network bank ${network}`,
        `endpoint bank/db@cloud1 bank/job@cloud2 bank/web@${endpoint}`,
      ).apply(command);
      assert(changed.nodes.has(idOf("cloud1")), command.kind);
      assert.equal(changed.patientNodes?.has(idOf("cloud1")) ?? false, isDelayed, command.kind);
    }
  });
}
