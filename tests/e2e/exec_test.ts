// needs: root vxlan
import assert from "node:assert/strict";
import type { EndpointView, Page } from "../../src/protocol/schema/mod.ts";
import { AGENT, type ClusterHost, withCluster, type Workload } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

/** How long an endpoint may outlive its last process. Only a fault takes so long. */
const GONE_MS = 5_000;
/** A command that ends only by a signal. */
const WAITING = ["sleep", "1000"];

Deno.test(
  "agent exec",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withCluster(2, async ({ hosts: [one, two] }) => {
      assert(one !== undefined && two !== undefined);
      await one.createNetwork("red");
      await one.createNetwork("blue");
      const far = await one.addWorkload("far", ["red", "blue"]);
      const step = (name: string, test: () => Promise<void>) =>
        t.step(name, async () => {
          await test();
          await gone(two, far);
        });

      await step("output and exit code are the command's own", () => ownExitCode(two));
      await step("the command inherits what it would without exec", () => inherits(two));
      await step("the command is on every requested network", () => onNetworks(two, far));
      await step("the command does not forward packets between its networks by default", () =>
        joinsNoNetworks(two, far));
      await step("the managers know its aliases", () =>
        hasAliases(two, far));
      await step("a signal reaches the command", () => getsSignal(two));
      await step("the command has the terminal", () => hasTerminal(two));
      await step(
        "the exit code is 127 for a missing command, and 126 for one that cannot be run",
        () => cannotRun(two),
      );
      await step(
        "an unknown network gives one line, and the command is not run",
        () => refused(two),
      );
      await step("the endpoint is removed when its command is killed", () => killed(two, far));
      await step(
        "the endpoint stays when the command closes every descriptor",
        () => closesAll(two, far),
      );
      await step(
        "the endpoint stays while a child of the command runs",
        () => leavesChild(two, far),
      );
      await step("a restarted agent knows which processes still run", () => restarted(two, far));
      await step(
        "a command that ended while no agent ran is noticed when the agent starts",
        () => endedMeanwhile(two, far),
      );
    }),
);

/** Lines of a shell in which `EXEC` stands for `env` or for `agent exec`. Both must print the same. */
const INHERITED = [
  "EXEC bash --version",
  "EXEC echo --name web --state-dir /proc/none",
  `EXEC printf '%s|' '' 'a b' -- café`,
  "env -i EXEC /usr/bin/env",
  `env -i discovery.type=single IFS=: PWD=/nowhere state=mine AGENT_EXECUTABLE=mine COMPLETE=bash \\
    NODE_OPTIONS='--require dotenv/config' NODE_EXTRA_CA_CERTS=/etc/corp.pem DENO_DIR=/run/cache \\
    DENO_V8_FLAGS=--help OTEL_DENO=true "LATIN=$(printf 'caf\\351\\n*')" EXEC /usr/bin/env | od -c`,
  `large=$(seq 20000); env -i A="$large" B="$large" EXEC /usr/bin/env | cksum`,
  "ulimit -Sn 1024; umask 027; EXEC sh -c 'cat /proc/self/limits; umask'",
  "echo given | EXEC sh -c 'cat <&3; readlink /proc/self/fd/9' 3<&0 9</dev/zero </dev/null",
  // Only the last digits of the masks, because the C library keeps signals 32 and 33 for itself.
  "trap '' HUP; EXEC grep SigIgn /proc/self/status | cut -c 18-",
  `trap '' PIPE; sh -c 'SYSTEMD_EXEC_PID=$$ exec EXEC grep SigIgn /proc/self/status' | cut -c 18-`,
  "EXEC grep -E 'SigIgn|SigBlk' /proc/self/status | cut -c 18-",
];

/** The same, but docs/develop/releases.md says that the compiled form differs in these. */
const INHERITED_BY_STUB = [
  `EXEC printf '%s|' '' 'a b' -- "$(printf 'caf\\351')" "$(printf 'caf\\350')" | od -c`,
  "trap '' PIPE HUP; EXEC grep SigIgn /proc/self/status | cut -c 18-",
];

async function inherits(host: ClusterHost): Promise<void> {
  const differing = Deno.env.get("AGENT_FORM") === "compiled" ? INHERITED_BY_STUB : [];
  for (const line of [...INHERITED, ...INHERITED_BY_STUB]) {
    const plain = await host.sh(line.replace("EXEC ", "/usr/bin/env "));
    const attached = await host.sh(line.replace("EXEC ", `${AGENT} exec red `));
    if (differing.includes(line)) assert.notEqual(attached, plain, `no longer differs: ${line}`);
    else assert.equal(attached, plain, line);
  }
}

async function ownExitCode(host: ClusterHost): Promise<void> {
  const script = "echo out; echo err >&2; exit 42";
  const { status, stdout, stderr } = await host.agent("exec", "red", "--", "sh", "-c", script);
  assert.deepEqual({ status, stdout, stderr }, { status: 42, stdout: "out\n", stderr: "err\n" });
  const ended = await host.agent("exec", "red", "--", "sh", "-c", "kill -KILL $$");
  assert.equal(ended.status, 128 + 9);
}

async function onNetworks(host: ClusterHost, far: Workload): Promise<void> {
  const [red, blue] = far.attachment.interfaces;
  assert(red !== undefined && blue !== undefined);
  const script = `ip -o -4 address; ping -c 1 -W 5 ${red.ip} && ping -c 1 -W 5 ${blue.ip}`;
  const { status, stdout } = await host.agent(
    ...["exec", "red", "--network", "blue,ip=10.64.1.77,interface=blue0", "--ip", "10.64.0.99"],
    ...["--name", "web", "--", "sh", "-c", script],
  );
  assert.equal(status, 0);
  assert.match(stdout, /eth0 +inet 10\.64\.0\.99\/24/);
  assert.match(stdout, /blue0 +inet 10\.64\.1\.77\/24/);
}

/** In the lab, a new namespace inherits the settings of the machine, which can differ. */
async function joinsNoNetworks(host: ClusterHost, far: Workload): Promise<void> {
  const settings = "net.ipv4.ip_forward net.ipv6.conf.all.forwarding net.ipv6.conf.eth0.accept_ra";
  const values = await host.must("exec", "red", "--", "sysctl", "--values", ...settings.split(" "));
  assert.equal(values, "0\n0\n0\n");
  const said = /is forwarding packets between red and blue/;
  await far.sh("sysctl --quiet net.ipv4.ip_forward=0");
  assert.doesNotMatch(await far.host.must("status"), said);
  await far.sh("sysctl --quiet net.ipv4.ip_forward=1");
  assert.match(await far.host.must("status"), said);
}

async function hasAliases(host: ClusterHost, far: Workload): Promise<void> {
  const options = ["--network-alias", "www", "--network-alias", "front"];
  const { process, endpoint } = await execWaiting(host, far, WAITING, options);
  assert.deepEqual(endpoint.aliases, ["www", "front"]);
  await process.kill("SIGKILL");
  await process.status;
}

async function getsSignal(host: ClusterHost): Promise<void> {
  const script = 'trap "exit 7" TERM; echo ready; while :; do sleep 0.02; done';
  const process = host.start([AGENT, "exec", "red", "--", "sh", "-c", script]);
  const reader = process.stdout.getReader();
  await reader.read();
  await process.kill("SIGTERM");
  assert.equal(await process.status, 7);
  await reader.cancel();
  await process.stderr.cancel();
}

async function hasTerminal(host: ClusterHost): Promise<void> {
  const command = `${AGENT} exec red -- sh -c 'tty; test -t 0 && test -t 1 && test -t 2'`;
  const { status, stdout } = await host.lab.output(["script", "-qec", command, "/dev/null"]);
  assert.equal(status, 0);
  assert.match(stdout, /^\/dev\/pts\/\d+\r?$/m);
}

async function cannotRun(host: ClusterHost): Promise<void> {
  const missing = await host.agent("exec", "red", "--", "no-such-command");
  assert.equal(missing.status, 127);
  assert.match(missing.stderr, /^agent.*no-such-command.*\n$/);
  await host.sh("echo text >/run/text; chmod 644 /run/text");
  const text = await host.agent("exec", "red", "--", "/run/text");
  assert.equal(text.status, 126);
  assert.match(text.stderr, /^agent.*\/run\/text.*\n$/);
}

async function refused(host: ClusterHost): Promise<void> {
  const { status, stdout, stderr } = await host.agent("exec", "green", "--", "echo", "run");
  assert.equal(status, 1);
  assert.equal(stdout, "");
  assert.match(stderr, /^agent.*green.*\n$/);
}

async function killed(host: ClusterHost, far: Workload): Promise<void> {
  const { process, endpoint } = await execWaiting(host, far);
  assert(await far.reaches(endpoint.ip));
  await process.kill("SIGKILL");
  await process.status;
  await gone(host, far);
}

async function closesAll(host: ClusterHost, far: Workload): Promise<void> {
  const closing = 'for fd in /proc/self/fd/*; do eval "exec ${fd##*/}>&-"; done; exec sleep 1000';
  const { process, endpoint } = await execWaiting(host, far, ["bash", "-c", closing]);
  const pid = await process.pid();
  await waitFor(
    "all descriptors to be closed",
    () => [...Deno.readDirSync(`/proc/${pid}/fd`)].length === 0,
  );
  // The agent handles the closed connection before this later request.
  assert.equal((await host.agent("exec", "red", "--", "true")).status, 0);
  await waitFor("only one endpoint to stay", async () => {
    return (await endpointsOf(host, far)).length === 1;
  });
  assert(await far.reaches(endpoint.ip));
  await process.kill("SIGKILL");
  await process.status;
  await gone(host, far);
}

async function leavesChild(host: ClusterHost, far: Workload): Promise<void> {
  const script = "setsid sleep 1000 >/dev/null 2>&1 & echo $!";
  const { status, stdout } = await host.agent("exec", "red", "--", "sh", "-c", script);
  assert.equal(status, 0);
  assert.equal((await host.agent("exec", "red", "--", "true")).status, 0);
  await waitFor("only one endpoint to stay", async () => {
    return (await endpointsOf(host, far)).length === 1;
  });
  const [endpoint] = await endpointsOf(host, far);
  assert(endpoint !== undefined && await far.reaches(endpoint.ip));
  await host.lab.exec("kill", "-KILL", stdout.trim());
  await gone(host, far);
}

async function restarted(host: ClusterHost, far: Workload): Promise<void> {
  const { process, endpoint } = await execWaiting(host, far);
  await host.killAgent();
  assert(await far.reaches(endpoint.ip));
  await host.restartAgent();
  assert(await far.reaches(endpoint.ip));
  assert.deepEqual((await endpointsOf(host, far)).map(({ id }) => id), [endpoint.id]);
  await process.kill("SIGKILL");
  await process.status;
  await gone(host, far);
}

async function endedMeanwhile(host: ClusterHost, far: Workload): Promise<void> {
  const { process, endpoint } = await execWaiting(host, far);
  assert(await far.reaches(endpoint.ip));
  await host.killAgent();
  await process.kill("SIGKILL");
  await process.status;
  await host.restartAgent();
  await gone(host, far);
}

/** Runs a command that waits. Resolves when its endpoint is attached. */
async function execWaiting(
  host: ClusterHost,
  far: Workload,
  command: readonly string[] = WAITING,
  options: readonly string[] = [],
) {
  const argv = [AGENT, "exec", "red", ...options, "--", ...command];
  const process = host.start(argv, { output: "null" });
  const endpoint = await waitFor("the endpoint to be attached", async () => {
    return (await endpointsOf(host, far)).find(({ attachment }) => attachment === "attached");
  });
  return { process, endpoint };
}

/** The endpoints of a host on both networks. Asks the manager, which is the host of `far`. */
async function endpointsOf(host: ClusterHost, far: Workload): Promise<readonly EndpointView[]> {
  const { nodeId } = await host.ready();
  const lists = await Promise.all(
    ["red", "blue"].map((network) =>
      far.host.socket.get<Page<EndpointView>>(`/v1/networks/${network}/endpoints?limit=1000`)
    ),
  );
  return lists.flatMap(({ items }) => items).filter((endpoint) => endpoint.nodeId === nodeId);
}

/** Waits until nothing is left of any command: at the leader, at the agent, and in the kernel. */
async function gone(host: ClusterHost, far: Workload): Promise<void> {
  await waitFor(
    "the endpoint to go",
    async () => (await endpointsOf(host, far)).length === 0,
    GONE_MS,
  );
  await waitFor("its attachment to go", async () => {
    return (await host.socket.get<{ items: unknown[] }>("/v1/attachments")).items.length === 0;
  }, GONE_MS);
  await waitFor("its network to go", async () => await host.sh("ip netns") === "", GONE_MS);
}
