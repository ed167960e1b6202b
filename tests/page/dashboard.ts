import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { AGENT, type ClusterHost } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import type { TestProcess } from "../lab/hosts.ts";

/** `agent dashboard` on a host of the lab. */
export interface TestDashboard extends Disposable {
  /** The link that it has printed, with the port of the tunnel. */
  readonly link: URL;
  readonly process: TestProcess;
}

/** Runs the built program, and leads a different port of this process's loopback to it, as `ssh -L` does. */
export async function startDashboard(
  host: ClusterHost,
  command: readonly string[] = [AGENT, "dashboard"],
): Promise<TestDashboard> {
  const process = host.start(command);
  const { value } = await process.stdout.pipeThrough(new TextDecoderStream()).getReader().read();
  const printed = value ?? await new Response(process.stderr).text();
  assert.match(printed, /^http:\/\/127\.0\.0\.1:7480\/#[\w-]{24}\n$/);
  const link = new URL(printed);
  // An error in making a summary is printed only there.
  void process.stderr.pipeTo(
    new WritableStream({ write: (part) => void Deno.stderr.writeSync(part) }),
  );

  const path = `/run/${crypto.randomUUID()}.sock`;
  host.start(["socat", `UNIX-LISTEN:${path},fork`, `TCP:${link.host}`], { output: "null" });
  await waitFor("the tunnel", () => Deno.statSync(host.lab.path(path)));
  const tunnel = createServer((near) =>
    pipeline(near, connect(host.lab.path(path)), near, () => {})
  );
  await once(tunnel.listen(0, "127.0.0.1"), "listening");
  const address = tunnel.address();
  assert(typeof address === "object" && address !== null);
  link.port = `${address.port}`;
  return { link, process, [Symbol.dispose]: () => void tunnel.close() };
}
