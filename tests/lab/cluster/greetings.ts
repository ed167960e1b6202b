/**
 * Shows who reaches whom, and with which address, by the programs of `tests/lab/greeter.ts`.
 *
 * @module
 */
import assert from "node:assert/strict";
import { greeter } from "../greeter.ts";
import type { ClusterHost, Workload } from "./cluster.ts";

/** Starts a server on port 80, which tells each client its name and whom it sees. Resolves when it listens. */
export async function serve(on: ClusterHost | Workload): Promise<void> {
  const command = greeter("serve", on.name, 80);
  const { stdout, stderr } = "spawn" in on ? on.spawn(command.join(" ")) : on.start(command);
  const reader = stdout.getReader();
  await reader.read();
  await Promise.all([reader.cancel(), stderr.cancel()]);
}

/** What a server tells a client; null: there is no answer. */
export async function ask(
  from: ClusterHost | Workload,
  address: string,
  port = 80,
  protocol: "tcp" | "udp" = "tcp",
): Promise<string | null> {
  const command = greeter("ask", protocol, address, port);
  const { status, stdout } = "tries" in from
    ? await from.tries(command.join(" "))
    : await from.lab.output(command);
  return status === 0 ? stdout.trim() : null;
}

/** Begins to ask a published port again and again. @returns ends that, and returns how many failed */
export async function startLoad(
  from: ClusterHost,
  to: ClusterHost,
): Promise<() => Promise<string>> {
  const client = from.start(greeter("load", to.address, 8080));
  const said = client.stdout.pipeThrough(new TextDecoderStream()).getReader();
  assert.equal((await said.read()).value, "ready\n");
  return async () => {
    await client.kill("SIGTERM");
    const { value = "" } = await said.read();
    await Promise.all([said.cancel(), client.stderr.cancel(), client.status]);
    return value;
  };
}
