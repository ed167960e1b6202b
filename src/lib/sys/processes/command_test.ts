// needs: root
import assert from "node:assert/strict";
import { decodeUtf8 } from "../../../base/mod.ts";
import { killed, readUntil, runScript, spawnScript } from "../testing/script.ts";

/** A script that becomes `sh -c <shell>`. */
function becomeShell(shell: string): string {
  return `
    const argv = ["sh", "-c", ${JSON.stringify(shell)}];
    sys.becomeCommand({ argv, keepFds: [], prepare: () => {} });
  `;
}

Deno.test("the process becomes the command: arguments, environment, exit status", async () => {
  const script = `
    Deno.env.set("ADDED", "by this program");
    sys.becomeCommand({
      argv: ["sh", "-c", 'echo "$0|$1|$GREETING|$ADDED|$$"; exit 42', "näme", "two words"],
      keepFds: [],
      prepare: () => console.log(Deno.pid),
    });
  `;
  const child = spawnScript(script, { env: { GREETING: "hello = world" } });
  const { code, stdout, stderr } = await child.output();
  assert.equal(decodeUtf8(stderr), "");
  const [pid, line] = decodeUtf8(stdout).trim().split("\n");
  assert.equal(line, `näme|two words|hello = world||${pid}`);
  assert.equal(code, 42);
});

Deno.test("it has a network namespace of its own, with only lo in it", async () => {
  const { stdout } = await runScript(becomeShell("readlink /proc/self/ns/net; cat /proc/net/dev"));
  const [namespace, ...devices] = stdout.trim().split("\n");
  assert.notEqual(namespace, Deno.readLinkSync("/proc/self/ns/net"));
  assert.deepEqual(devices.slice(2).map((line) => line.trim().split(":")[0]), ["lo"]);
});

Deno.test("what prepares it runs in that namespace", async () => {
  const { stdout } = await runScript(`
    sys.becomeCommand({
      argv: ["readlink", "/proc/self/ns/net"],
      keepFds: [],
      prepare: () => console.log(Deno.readLinkSync("/proc/thread-self/ns/net")),
    });
  `);
  const [inPrepare, inCommand] = stdout.trim().split("\n");
  assert.equal(inCommand, inPrepare);
});

Deno.test("a signal ends it as it ends any process", async () => {
  const child = spawnScript(becomeShell("echo ready; exec sleep 1000"));
  await readUntil(child, /ready/);
  const { signal } = await killed(child);
  assert.equal(signal, "SIGKILL");
});

Deno.test("SIGPIPE is not ignored, nor any other signal that whoever started us does not ignore", async () => {
  const { stdout } = await runScript(becomeShell("grep SigIgn /proc/self/status"));
  const ignoredBy = (status: string) => {
    return BigInt("0x" + /^SigIgn:\s*(\w+)$/m.exec(status)?.[1]);
  };
  // Deno ignores SIGPIPE (13). The C library ignores signal 32 in every child, for its own use.
  const ours = ignoredBy(Deno.readTextFileSync("/proc/self/status")) & ~(1n << 12n);
  assert.equal(ignoredBy(stdout) & ~(1n << 31n) & ~ours, 0n);
});

Deno.test("without the stub, SIGPIPE stays ignored for the process that systemd has started", async () => {
  for (const [pid, output] of [["$$", "alive\n"], ["1", ""]]) {
    const caller = ["sh", "-c", `SYSTEMD_EXEC_PID=${pid} exec "$0" "$@"`];
    const { stdout } = await spawnScript(becomeShell("kill -PIPE $$; echo alive"), {}, caller)
      .output();
    assert.equal(new TextDecoder().decode(stdout), output);
  }
});

Deno.test("it inherits the caller's descriptors and what is named, and none of the runtime", async () => {
  const list = "cd /proc/$$/fd && echo *";
  const caller = ["sh", "-c", 'exec "$0" "$@" 3</dev/null 7</dev/null'];
  const descriptorsOf = async (under: readonly string[]) => {
    const script = `
      const kept = libc.fcntl(1, 1030 /* F_DUPFD_CLOEXEC */, 99);
      sys.becomeCommand({ argv: ["sh", "-c", "${list}"], keepFds: [kept], prepare: () => {} });
    `;
    return decodeUtf8((await spawnScript(script, {}, under).output()).stdout).trim().split(" ");
  };
  // Without the runtime: the shell lists its descriptors, and the script is never run.
  const plain = await descriptorsOf([...caller, "sh", "-c", list]);
  assert(plain.includes("7"));
  assert.deepEqual((await descriptorsOf(caller)).sort(), [...plain, "99"].sort());
});

Deno.test("a program that cannot be run leaves the process as it was", async (t) => {
  for (
    const [program, errno] of [
      ["no-such-program", "ENOENT"],
      ["/no/such/program", "ENOENT"],
      ["/dev/null", "EACCES"],
      ["/etc", "EACCES"],
    ] as const
  ) {
    await t.step(program, async () => {
      const { code, stdout, stderr } = await runScript(`
        const ignored = () => /SigIgn:.*/.exec(Deno.readTextFileSync("/proc/self/status"))[0];
        const ignoredBefore = ignored();
        const before = Deno.readLinkSync("/proc/thread-self/ns/net");
        try {
          sys.becomeCommand({
            argv: [${JSON.stringify(program)}],
            keepFds: [],
            prepare: () => {},
          });
        } catch (error) {
          console.log(error instanceof sys.SyscallError, error.call, error.path, error.errnoName);
        }
        console.log(Deno.readLinkSync("/proc/thread-self/ns/net") === before);
        console.log(ignored() === ignoredBefore);
        // The runtime still works: its own descriptors are there.
        await new Promise((resolve) => setTimeout(resolve, 0));
        await Deno.readTextFile("/proc/self/status");
      `);
      assert.equal(stderr, "");
      assert.equal(stdout, `true execvpe ${program} ${errno}\ntrue\ntrue\n`);
      assert.equal(code, 0);
    });
  }
});

Deno.test("when preparing fails nothing is run", async () => {
  const { stdout } = await runScript(`
    const before = Deno.readLinkSync("/proc/thread-self/ns/net");
    const prepare = () => { throw new RangeError("no lo"); };
    try {
      sys.becomeCommand({ argv: ["echo", "ran"], keepFds: [], prepare });
    } catch (error) {
      console.log(error.message, Deno.readLinkSync("/proc/thread-self/ns/net") === before);
    }
  `);
  assert.equal(stdout, "no lo true\n");
});
