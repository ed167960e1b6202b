import assert from "node:assert/strict";
import type { ExecHost } from "../ports.ts";
import { runLine } from "../testing/machine.ts";

/** The command that a line of `exec` becomes. */
async function commandOf(line: string): Promise<string> {
  let command = "none";
  const execHost: ExecHost = {
    connectUnix: () => ({ fd: 3, write() {}, read: () => new Uint8Array(), close() {} }),
    useResolvConf() {},
    becomeCommand({ argv }) {
      command = argv.join(" ");
      throw new Error("became the command");
    },
  };
  const { stderr } = await runLine(`exec ${line}`, { execHost });
  assert.equal(stderr, "agent: became the command\n");
  return command;
}

const LINES: readonly (readonly [line: string, command: string])[] = [
  ["shop bash --version", "bash --version"],
  ["shop df -h", "df -h"],
  ["shop ls --help", "ls --help"],
  ["shop echo --name web", "echo --name web"],
  ["shop mkdir -p a/b", "mkdir -p a/b"],
  ["shop tool --state-dir /x --run-dir /y", "tool --state-dir /x --run-dir /y"],
  ["shop --name web -p 80:80 --no-dns nginx -g off", "nginx -g off"],
  ["--name=web -p80:80 shop nginx -h", "nginx -h"],
  ["shop git log -- file", "git log -- file"],
  ["shop npm run build -- --watch", "npm run build -- --watch"],
  ["shop echo -- a", "echo -- a"],
  ["shop echo --", "echo --"],
  ["shop -- rm -- -f", "rm -- -f"],
  // These worked in version 0.1.0.
  ["shop --name web -- echo -h", "echo -h"],
  ["--name web -- shop echo -h", "echo -h"],
  ["shop --name web sleep 5", "sleep 5"],
  ["shop ls -- -l", "ls -l"],
  ["shop sleep --name web -- 5", "sleep 5"],
];

for (const [line, command] of LINES) {
  Deno.test(`agent exec ${line} runs ${command}`, async () => {
    assert.equal(await commandOf(line), command);
  });
}

Deno.test("--help before the command is the help of exec", async () => {
  for (const line of ["exec --help", "exec shop -h", "exec shop --name web --help ls"]) {
    assert.match((await runLine(line)).stdout, /^Usage: agent exec/m, line);
  }
});
