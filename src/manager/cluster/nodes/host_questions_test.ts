import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { HostQuestions } from "./host_questions.ts";

function scene() {
  const clock = new HandClock();
  const sent: string[] = [];
  const heard: string[] = [];
  const questions = new HostQuestions({ clock, send: (nodeId) => void sent.push(nodeId) });
  const ask = (signal?: AbortSignal) =>
    questions.ask("count", {
      nodeIds: ["a", "b"],
      orderFor: () => ({ orderId: "this", networkId: "shop" }),
      patienceMs: 1000,
      onReport: (nodeId) => heard.push(nodeId),
      ...(signal && { signal }),
    });
  const answer = (nodeId: string, orderId = "this") =>
    questions.take(nodeId, "count", { v: 1, orderId, counts: null });
  return { clock, sent, heard, questions, ask, answer };
}

Deno.test("a question takes one report of each host that it has asked, and no other", async () => {
  const { clock, sent, heard, questions, ask, answer } = scene();
  const asking = ask();
  answer("stranger");
  answer("b", "an earlier one");
  questions.take("b", "dial", { v: 1, orderId: "this", listenFault: null, results: [] });
  for (const nodeId of ["a", "a", "b"]) answer(nodeId);
  await asking;
  assert.deepEqual([sent, heard, clock.timers], [["a", "b"], ["a", "b"], 0]);
});

Deno.test("a wait ends with its time, its signal or the leadership, and later reports are ignored", async () => {
  for (const cause of ["time", "signal", "leadership"]) {
    const { clock, heard, questions, ask, answer } = scene();
    const enough = new AbortController();
    const asking = ask(enough.signal);
    answer("a");
    if (cause === "time") clock.pass(1000);
    else if (cause === "signal") enough.abort();
    else questions.close();
    answer("b");
    await asking;
    assert.deepEqual([heard, clock.timers], [["a"], 0], cause);
  }
});

Deno.test("a former leader asks nothing", async () => {
  const { sent, questions, ask } = scene();
  questions.close();
  await ask();
  assert.deepEqual(sent, []);
});
