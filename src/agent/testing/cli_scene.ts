import assert from "node:assert/strict";
import type { Principal } from "../../base/mod.ts";
import { runLine } from "../../clients/cli/testing/machine.ts";
import { TestClient } from "../../manager/api/testing/client.ts";

/** The command line against the real API and state. The file `f` has the given text. */
export class Scene extends TestClient implements AsyncDisposable {
  requests = 0;
  /** The caller of the commands (default: a manager). */
  caller?: Principal;
  /** The files that commands have created. */
  readonly written: Record<string, string> = {};
  onWrite = async (): Promise<unknown> => await null;
  readonly #runDir = Deno.makeTempDirSync();
  readonly #server = Deno.serve(
    { path: `${this.#runDir}/agent.sock`, onListen() {} },
    async (request) => {
      this.requests++;
      if (request.headers.has("if-match")) await this.onWrite();
      const { pathname, search } = new URL(request.url);
      return this.app.fetch(new Request(`http://agent${pathname}${search}`, request), {
        principal: this.caller ?? this.manager,
        address: "",
      });
    },
  );

  /** @param level the format level of all hosts (default: that of this program) */
  constructor(level?: number) {
    super();
    this.control.upgradeAll(level);
  }

  get names(): string {
    return [...this.control.state.networks.values()].map(({ name }) => name).sort().join();
  }

  run(line: string, text = "", files = {}) {
    return runLine(`${line} --run-dir ${this.#runDir}`, {
      files: { f: text, ...this.written, ...files },
      onFile: (path, bytes) => this.written[path] = new TextDecoder().decode(bytes),
    });
  }

  async must(line: string, text = ""): Promise<string> {
    const { code, stdout, stderr } = await this.run(line, text);
    assert.equal(code, 0, stderr);
    return stdout;
  }

  async [Symbol.asyncDispose]() {
    await this.#server.shutdown();
    Deno.removeSync(this.#runDir, { recursive: true });
  }
}
