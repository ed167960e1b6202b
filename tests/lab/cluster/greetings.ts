/**
 * Shows who reaches whom, and with which address, by the programs of `tests/lab/greeter.ts`.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { AttachmentRequest } from "../../../src/model/mod.ts";
import { greeter } from "../greeter.ts";
import type { ClusterHost, Workload } from "./cluster.ts";

/** Starts a server on port 80, which tells each client its name and whom it sees. Resolves when it listens. */
export function serve(on: ClusterHost | Workload, address = "0.0.0.0"): Promise<void> {
  return listen(on, greeter("serve", on.name, 80, address));
}

/** Starts a server on port 7, which sends back what it receives. Resolves when it listens. */
export function echo(on: Workload, address = "0.0.0.0"): Promise<void> {
  return listen(on, greeter("echo", 7, address));
}

/** A port of every host that leads to {@linkcode echo}, over TCP and UDP. */
export function echoAt(hostPort: number): NonNullable<AttachmentRequest["publish"]> {
  return (["tcp", "udp"] as const).map((protocol) => ({
    mode: "ingress",
    protocol,
    hostPort,
    port: 7,
  }));
}

async function listen(on: ClusterHost | Workload, command: readonly string[]): Promise<void> {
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

/** Exchanges a megabyte over TCP with {@linkcode echo}. @returns does that again on the same connection, and ends it */
export async function hold(
  from: ClusterHost,
  address: string,
  port: number,
): Promise<() => Promise<void>> {
  const client = from.start(greeter("hold", address, port));
  const said = client.stdout.pipeThrough(new TextDecoderStream()).getReader();
  await client.stderr.cancel();
  assert.equal((await said.read()).value, "ready\n", `a megabyte by ${address}:${port}`);
  return async () => {
    await client.kill("SIGTERM");
    assert.equal((await said.read()).value, "done\n", `a second megabyte by ${address}:${port}`);
    await Promise.all([said.cancel(), client.status]);
  };
}

/** Asserts that TCP of full size and a datagram of several fragments come back from {@linkcode echo}. */
export async function assertCarriesLarge(
  from: ClusterHost,
  address: string,
  port: number,
): Promise<void> {
  await (await hold(from, address, port))();
  assert.equal(
    (await from.lab.exec(...greeter("bounce", address, port, "patiently"))).trim(),
    "4000",
  );
}

/** Has a host ignore that its packets are too large, as a client behind many a firewall does. */
export async function dropIcmpErrors(host: ClusterHost): Promise<void> {
  await host.sh(`nft 'table ip deaf { chain input { type filter hook input priority 0;
    icmp type destination-unreachable drop; }; }'`);
}
