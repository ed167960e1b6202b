// needs: root
import assert from "node:assert/strict";
import { AgentClient } from "./api/client.ts";
import { EXIT_CODES } from "./exit.ts";
import { CLEAN, problem, type Ran, runLine } from "./testing/machine.ts";

const DNS = {
  nameservers: ["10.64.0.1"],
  search: ["agent.internal", "corp.test"],
  options: ["ndots:0"],
};
const ATTACHMENT = `${JSON.stringify({ id: "a", dns: DNS })}\n`;

/** The agent's side of leases, on a real socket. A lease sends one line, and then no data. */
class LeaseServer implements AsyncDisposable {
  readonly runDir = Deno.makeTempDirSync({ prefix: "cli-test-" });
  /** Requests that it has received, each as its line and its body. */
  readonly asked: unknown[] = [];
  readonly #ended = Promise.withResolvers<void>();
  readonly #server: Deno.HttpServer;

  constructor(refusal: Response | null = null) {
    const options = { path: `${this.runDir}/agent.sock`, onListen: () => {} };
    this.#server = Deno.serve(options, async (request) => {
      if (request.method === "GET") return problem(404, "no-such-path", "Leases only");
      this.asked.push(`${request.method} ${new URL(request.url).pathname}`, await request.json());
      return refusal ?? this.#lease();
    });
  }

  /** Resolves when the kernel has closed the lease's last descriptor. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  #lease(): Response {
    const body = new ReadableStream<Uint8Array>({
      start: (controller) => controller.enqueue(new TextEncoder().encode(ATTACHMENT)),
      cancel: () => this.#ended.resolve(),
    });
    return new Response(body, { status: 201, headers: { "content-type": "application/json" } });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.shutdown();
    Deno.removeSync(this.runDir, { recursive: true });
  }
}

/** A process that runs a command line on the real machine. */
function spawn(args: readonly string[], environment: Record<string, string> = {}) {
  const script = `
    import { endProcess, main, systemProcess } from ${url("./mod.ts")};
    import { becomeCommand, BlockingUnixStream, useResolvConf } from ${url("../../lib/sys/mod.ts")};
    endProcess(await main(${JSON.stringify(args)}, {
      process: systemProcess,
      version: "1.2.3",
      lifecycle: () => Promise.reject(new TypeError("exec loads nothing of the daemon")),
      execHost: () => Promise.resolve({
        becomeCommand,
        connectUnix: BlockingUnixStream.connect,
        useResolvConf,
      }),
    }));
  `;
  return new Deno.Command(Deno.execPath(), {
    // Deno finds the configuration with the import map from here.
    cwd: new URL(".", import.meta.url),
    args: ["eval", "--quiet", script],
    env: environment,
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
}

function url(path: string): string {
  return JSON.stringify(import.meta.resolve(path));
}

async function run(args: readonly string[], environment?: Record<string, string>): Promise<Ran> {
  const { code, stdout, stderr } = await spawn(args, environment).output();
  const [out = "", err = ""] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  return { code, stdout: out, stderr: err };
}

Deno.test(
  "exec becomes the command, in a namespace that the agent attached by its pid",
  CLEAN,
  async () => {
    await using server = new LeaseServer();
    const line =
      `exec --run-dir ${server.runDir} shop --name web --ip 10.64.0.9 --interface lan0 ` +
      "--network-alias www -p 8080:80 " +
      "--network bank,ip=10.64.1.9,interface=lan1 --network log --";
    const shell = 'echo $$; readlink /proc/self/ns/net; echo "$KEPT"; exit 7';
    const { code, stdout, stderr } = await run([...line.split(" "), "sh", "-c", shell], {
      KEPT: "kept",
    });
    const [pid, namespace, variables] = stdout.trim().split("\n");
    assert.deepEqual([code, stderr, variables], [7, "", "kept"]);
    assert.notEqual(namespace, Deno.readLinkSync("/proc/self/ns/net"));
    assert.deepEqual(server.asked, ["POST /v1/attachments", {
      pid: Number(pid),
      name: "web",
      aliases: ["www"],
      publish: [{ protocol: "tcp", hostPort: 8080, port: 80 }],
      lease: true,
      networks: [
        { network: "shop", ip: "10.64.0.9", interface: "lan0" },
        { network: "bank", ip: "10.64.1.9", interface: "lan1" },
        { network: "log" },
      ],
    }]);
    await server.ended;
  },
);

Deno.test(
  "the command finds workloads by their names, unless it keeps the host's resolv.conf",
  CLEAN,
  async () => {
    await using server = new LeaseServer();
    const line = ["exec", "--run-dir", server.runDir, "shop"];
    const own = await run([...line, "--", "cat", "/etc/resolv.conf"]);
    assert.equal(
      own.stdout,
      "# Written by `agent`.\nnameserver 10.64.0.1\nsearch agent.internal corp.test\noptions ndots:0\n",
    );
    const host = await run([...line, "--no-dns", "--", "cat", "/etc/resolv.conf"]);
    assert.equal(host.stdout, Deno.readTextFileSync("/etc/resolv.conf"));
  },
);

Deno.test("the lease lives as long as the last process of the workload", CLEAN, async () => {
  await using server = new LeaseServer();
  const sign = `${server.runDir}/end`;
  const shell =
    `while [ -d ${server.runDir} ] && [ ! -e ${sign} ]; do sleep 0.01; done >/dev/null 2>&1 & echo started`;
  const child = spawn(["exec", "--run-dir", server.runDir, "shop", "--", "sh", "-c", shell]);
  let isEnded = false;
  void server.ended.then(() => {
    isEnded = true;
  });
  const { code } = await child.status;
  // If the lease had ended with the command, the server would have noticed it before it answers this.
  await new AgentClient(server.runDir).status().catch(() => {});
  assert.deepEqual([code, isEnded], [0, false]);
  Deno.writeTextFileSync(sign, "");
  await server.ended;
  await child.stdout.cancel();
  await child.stderr.cancel();
});

Deno.test("a killed workload's lease ends", CLEAN, async () => {
  await using server = new LeaseServer();
  const child = spawn([
    "exec",
    "--run-dir",
    server.runDir,
    "shop",
    "--",
    "sh",
    "-c",
    "echo; exec sleep 100",
  ]);
  const reader = child.stdout.getReader();
  await reader.read();
  child.kill("SIGKILL");
  await server.ended;
  assert.equal((await child.status).signal, "SIGKILL");
  await reader.cancel();
  await child.stderr.cancel();
});

const NO_COMMANDS: readonly (readonly [command: string, code: number, says: RegExp])[] = [
  ["no-such-command", EXIT_CODES.noCommand, /^agent: no-such-command: command not found/],
  ["/etc/passwd/ls", EXIT_CODES.noCommand, /command not found/],
  ["/etc/passwd", EXIT_CODES.cannotRun, /^agent: \/etc\/passwd cannot be run: .*EACCES/],
  ["/etc", EXIT_CODES.cannotRun, /cannot be run/],
];

for (const [command, code, says] of NO_COMMANDS) {
  Deno.test(`exec of ${command} ends with ${code}, and the lease with it`, CLEAN, async () => {
    await using server = new LeaseServer();
    const ran = await run(["exec", "--run-dir", server.runDir, "shop", "--", command]);
    assert.deepEqual([ran.code, ran.stdout], [code, ""]);
    assert.match(ran.stderr, says);
    assert.match(ran.stderr, /^[^\n]+\n$/);
    await server.ended;
  });
}

Deno.test("a refusal of the agent is one line, and no command runs", CLEAN, async () => {
  for (
    const [status, problemCode, code] of [
      [404, "not-found", EXIT_CODES.failed],
      [503, "unavailable", EXIT_CODES.unavailable],
    ] as const
  ) {
    const refusal = problem(status, problemCode, "There is no network", "/networks/0/network");
    await using server = new LeaseServer(refusal);
    const ran = await run(["exec", "--run-dir", server.runDir, "shop", "--", "echo", "ran"]);
    assert.deepEqual(ran, {
      code,
      stdout: "",
      stderr: `agent: There is no network (${problemCode}, networks/0/network)\n`,
    });
  }
});

Deno.test("without an agent no command runs", async () => {
  const ran = await run(["exec", "--run-dir", "/nix", "shop", "--", "echo", "ran"]);
  assert.deepEqual([ran.code, ran.stdout], [EXIT_CODES.notRunning, ""]);
  assert.match(ran.stderr, /^agent: The agent is not running/);
});

Deno.test("an error for a missing permission says how to get it", async () => {
  const rows = [
    ["connect", "EACCES", /root.*sudo/],
    ["unshare", "EPERM", /root.*sudo/],
    ["open", "EROFS", /ProtectKernelTunables=no/],
  ] as const;
  for (const [call, errnoName, says] of rows) {
    const fail = () => {
      throw Object.assign(new Error(`${call} failed`), { call, errnoName });
    };
    const stream = { fd: 9, write: () => {}, read: () => new Uint8Array(0), close: () => {} };
    const { code, stderr } = await runLine("exec shop -- true", {
      execHost: {
        connectUnix: call === "connect" ? fail : () => stream,
        becomeCommand: fail,
        useResolvConf: fail,
      },
    });
    assert.equal(code, EXIT_CODES.failed);
    assert.match(stderr, says);
  }
});

Deno.test("on a host without a resolv.conf the command runs, and a line says what it lacks", async () => {
  const head = `HTTP/1.1 201 Created\r\ncontent-length: ${ATTACHMENT.length}\r\n\r\n`;
  const read = () => new TextEncoder().encode(head + ATTACHMENT);
  const { stderr } = await runLine("exec shop -- true", {
    execHost: {
      connectUnix: () => ({ fd: 9, write: () => {}, read, close: () => {} }),
      becomeCommand: ({ prepare }) => {
        prepare();
        throw new TypeError("now it would run");
      },
      useResolvConf: () => {
        throw Object.assign(new Error("open failed"), { call: "open", errnoName: "ENOENT" });
      },
    },
  });
  assert.match(stderr, /no \/etc\/resolv\.conf\. Create an empty one\n.*now it would run/);
});

Deno.test("an answer that ends early is an error, and closes the stream", async () => {
  let closed = 0;
  const { code, stderr } = await runLine("exec shop -- true", {
    execHost: {
      connectUnix: () => ({
        fd: 9,
        write: () => {},
        read: () => new Uint8Array(0),
        close: () => void closed++,
      }),
      becomeCommand: ({ prepare }) => {
        prepare();
        throw new TypeError("prepare must fail");
      },
      useResolvConf: () => {},
    },
  });
  assert.deepEqual([code, closed], [EXIT_CODES.failed, 1]);
  assert.match(stderr, /closed the connection before its response/);
});
