import assert from "node:assert/strict";
import { Level } from "../../../protocol/mod.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { assertDone } from "../testing/routes.ts";

Deno.test("all hubs learn when a replica's host gets too old for a published service, or is upgraded", () => {
  const talk = new StateConversation();
  const level = `level=${Level.services}`;
  assertDone(talk, `init cloud1 ${level}`, "token token", `join cloud2 ${level}`);
  assertDone(talk, "network plain", "endpoint plain/web@cloud2");
  const port = { protocol: "tcp", port: 80 };
  const published = [{ ...port, hostPort: 8080 }];
  const body = { networkId: idOf("plain"), name: "web", ports: [port], published };
  assert(talk.apply({ kind: "service.set", body }).outcome.ok);
  for (const level of [Level.edge, Level.services]) {
    assertDone(talk, `describe cloud2 level=${level}`);
  }
});
