// needs: root netns vxlan
// uses: groff
import assert from "node:assert/strict";
import { AGENT, type ClusterHost, withCluster } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

Deno.test("what services need of a host", (t) =>
  withCluster(1, async ({ manager: host }) => {
    await host.sh(`mkdir /run/upper /run/work
      mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work none /etc`);
    await host.createNetwork("shop");
    await t.step("a named namespace is on its network, also after a power cut", () => adds(host));
    await t.step("a refused namespace changes nothing", () => refuses(host));
    await t.step("the program installs itself, but not over a different one", () => installs(host));
  }));

async function adds(host: ClusterHost): Promise<void> {
  await host.must("netns", "add", "near", "shop");
  const add = () => host.must("netns", "add", "web", "shop", "--name", "web", "--wait");
  const ask = () => host.sh("ip netns exec near ping -c 1 -w 10 web");
  const ip = await add();
  await ask();
  await host.killAgent();
  await host.sh("ip netns delete web");
  const adding = add();
  host.startAgent();
  assert.equal(await adding, ip);
  await ask();
  const ensure = async () =>
    JSON.parse(
      await host.must(..."netns add web shop --name web --if-not-exists --json".split(" ")),
    );
  const found = await ensure();
  assert.deepEqual([found.changed, `${found.interfaces[0].ip}\n`], [false, ip]);
  await host.socket.delete(`/v1/attachments/${found.id}`);
  assert.equal((await ensure()).changed, true);
  await ask();
  await host.must("netns", "rm", "web");
  assert.doesNotMatch(await host.sh("ls /run/netns /etc/netns"), /^web$/m);
  await waitFor("the endpoint to go", async () => !/ web /.test(await host.must("endpoint", "ls")));
}

async function refuses(host: ClusterHost): Promise<void> {
  await host.sh("ip netns add foreign");
  const traces = () => host.sh("ls /run/netns; cat /etc/netns/*/*; ip -n near -4 -brief address");
  const before = await traces();
  const refusals = {
    "add near shop": /already exists/,
    "add near shop --if-not-exists --name far": /name is null, not "far"/,
    "add near shop --if-not-exists -p 8080:80": /ports is \[\], not \["8080:80"\]/,
    "add near shop --if-not-exists --ip 10.64.0.99": /ip is "10.64.0.2", not/,
    "add near bank --if-not-exists": /networks is \["shop"\], not \["bank"\]/,
    "add foreign shop --if-not-exists": /was not created by/,
    "add other nowhere --wait": /no network "nowhere"/,
    "add foreign shop": /was not created by/,
    "rm foreign": /was not created by/,
    "rm agent-shop": /are reserved/,
  };
  for (const [line, said] of Object.entries(refusals)) {
    assert.match((await host.agent("netns", ...line.split(" "))).stderr, said);
    assert.equal(await traces(), before, line);
  }
}

async function installs(host: ClusterHost): Promise<void> {
  const prefix = ["--prefix", "/run/local"];
  await host.sh("mkdir -p /run/local/bin && cp /bin/true /run/local/bin/agent");
  for (const command of ["install", "uninstall"]) {
    assert.match((await host.agent(command, ...prefix)).stderr, /may be a different program/);
  }
  await host.sh("rm /run/local/bin/agent");
  const asUser =
    `XDG_CACHE_HOME=/run/user setpriv --reuid=65534 --regid=65534 --clear-groups /run/agent.copy`;
  await host.sh(`install -d -o 65534 /run/user && install ${AGENT} /run/agent.copy`);
  for (const line of ["install --prefix /run/local", "run"]) {
    assert.match(await host.sh(`! ${asUser} ${line} 2>&1`), /^agent: Only root may .* sudo\n$/);
  }
  await host.must("install", ...prefix);
  // The second time is an upgrade.
  await host.must("install", ...prefix);
  assert.match(await host.sh("/run/local/bin/agent network ls"), /shop/);
  const page = "/run/local/share/man/man8/agent.8";
  assert.equal(await host.sh(`groff -man -Tutf8 -ww -z ${page} 2>&1`), "");
  assert.match(await host.sh(`groff -man -Tutf8 ${page}`), /-- nginx -g 'daemon off;'/);
  await host.must("uninstall", ...prefix);
  assert.equal(await host.sh("find /run/local -type f"), "");
}
