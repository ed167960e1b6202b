/** One process that sends the probes of all namespaces, so that a round costs only its packets. */
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { fileURLToPath } from "node:url";

export const PROBE_SOURCE = fileURLToPath(new URL("probe.py", import.meta.url));
/** The answer to a connection that was dropped or refused. */
export const SILENCE = "silence";

export class Prober {
  readonly #process = new Deno.Command("unshare", {
    args: ["--net", "/usr/bin/python3", "-S", PROBE_SOURCE, "ask"],
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  readonly #input = this.#process.stdin.getWriter();
  readonly #lines = createInterface({ input: Readable.fromWeb(this.#process.stdout) })
    [Symbol.asyncIterator]();

  /** Sends these probes at once, and returns their answers. `answer_to` in probe.py has their kinds. */
  async ask(probes: readonly object[]): Promise<string[]> {
    await this.#input.write(new TextEncoder().encode(`${JSON.stringify(probes)}\n`));
    return JSON.parse((await this.#lines.next()).value);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#input.close();
    await this.#process.status;
  }
}
