/**
 * Writes to each member of an etcd cluster, and logs each acknowledgement as a line: the member's index and `Date.now()`.
 *
 * Arguments: a JSON file with `servers`, `put` and `pauseMs`; the log file.
 *
 * @module
 */
import { Agent, request } from "node:https";
import { pause } from "../../lab/cluster/wait.ts";
import type { TlsServer } from "../load/load_client.ts";

/** A follower forwards a write to its dead leader, and lets the client wait for 7 s. Retrying early shows etcd at its best. */
const TRY_MS = 200;

const [planPath, logPath] = Deno.args;
const { servers, put, pauseMs } = JSON.parse(Deno.readTextFileSync(planPath));

async function keepWriting(
  { host, port, servername, identities, ca }: TlsServer,
  index: number,
): Promise<never> {
  const agent = new Agent({ keepAlive: true, ...identities[0], ca: [...ca], servername });
  for (;;) {
    const isDone = await new Promise<boolean>((resolve) => {
      const sent = request({ agent, host, port, method: put.method, path: put.path }, (answer) => {
        clearTimeout(timer);
        answer.resume();
        resolve(answer.statusCode === 200);
      });
      const timer = setTimeout(() => (sent.destroy(), resolve(false)), TRY_MS);
      sent.on("error", () => {}).end(put.body);
    });
    if (!isDone) continue;
    Deno.writeTextFileSync(logPath, `${index} ${Date.now()}\n`, { append: true });
    await pause(pauseMs);
  }
}

await Promise.all(servers.map(keepWriting));
