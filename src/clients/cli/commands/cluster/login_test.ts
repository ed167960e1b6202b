import assert from "node:assert/strict";
import { main } from "../../main.ts";
import { portsOf } from "../../testing/machine.ts";

Deno.test("login hides its token from ps before anything can wait or fail", async () => {
  const { ports, said } = portsOf({});
  const hidden: string[] = [];
  const process = { ...ports.process, hideArgument: (text: string) => void hidden.push(text) };
  await main(["login", "192.0.2.1", "--token", "AGTOP-1-a-b"], { ...ports, process });
  assert.match(said.stderr, /Set HOME/);
  assert.deepEqual(hidden, ["AGTOP-1-a-b"]);
});
