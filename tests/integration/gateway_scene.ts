import assert from "node:assert/strict";
import type { PublishedPort } from "../../src/model/mod.ts";
import { greeter } from "../lab/greeter.ts";
import { attempt } from "./overlay/overlay_lab.ts";

/** Servers and clients in the lab's namespaces. */
export class Scene {
  readonly #processes: Deno.ChildProcess[] = [];

  /** Starts a server on port 80. */
  async serve(namespace: string, name: string): Promise<void> {
    await this.ready(namespace, "serve", name, 80);
  }

  /** Starts a program, and waits until it is ready. @returns ends it with SIGTERM, and returns what it prints then */
  async ready(
    namespace: string,
    ...args: readonly (string | number)[]
  ): Promise<() => Promise<string>> {
    const process = this.start(namespace, ...args);
    const read = async () => {
      const reader = process.stdout.getReader();
      const { value } = await reader.read();
      reader.releaseLock();
      return new TextDecoder().decode(value).trim();
    };
    assert.equal(await read(), "ready");
    return () => {
      process.kill("SIGTERM");
      return read();
    };
  }

  start(namespace: string, ...args: readonly (string | number)[]): Deno.ChildProcess {
    const process = new Deno.Command("ip", {
      args: ["netns", "exec", namespace, ...greeter(...args)],
      stdin: "null",
      stdout: "piped",
    }).spawn();
    this.#processes.push(process);
    return process;
  }

  /** What a server tells a client in this namespace; null: there is no answer. */
  async ask(
    namespace: string,
    address: string,
    port = 80,
    protocol: PublishedPort["protocol"] = "tcp",
  ): Promise<string | null> {
    const command = greeter("ask", protocol, address, port).join(" ");
    const { success, output } = await attempt(`ip netns exec ${namespace} ${command}`);
    return success ? output.trim() : null;
  }

  async close(): Promise<void> {
    for (const process of this.#processes) {
      try {
        process.kill("SIGKILL");
      } catch {
        // It has ended.
      }
      await process.status;
      if (!process.stdout.locked) await process.stdout.cancel();
    }
  }
}
