// needs: root netns vxlan nft
// uses: provisioners
/** Runs the examples of docs/operate/unattended.md with Debian's Ansible and cloud-init. */
import assert from "node:assert/strict";
import type { NodeView } from "../../src/protocol/schema/mod.ts";
import { AGENT, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { addPrograms, unpackedTree } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";

const DOCUMENT = Deno.readTextFileSync(
  new URL("../../docs/operate/unattended.md", import.meta.url),
);

/** Only a seed on the disk, and only the modules of the example: the others would look at the machine. */
const CLOUD_CONFIG = `
datasource_list: [NoCloud]
datasource: { NoCloud: { fs_label: null } }
network: { config: disabled }
preserve_hostname: true
cloud_init_modules: [write-files]
cloud_config_modules: [runcmd]
cloud_final_modules: [scripts-user]
system_info: { distro: debian }
`;

Deno.test("hosts are set up without a person", (t) =>
  withHosts(4, async (_lab, hosts) => {
    const [one, two, three, four] = hosts;
    assert(one !== undefined && two !== undefined && three !== undefined && four !== undefined);
    const tree = await unpackedTree("--provisioners");
    for (const host of hosts) await addPrograms(host, tree);
    await t.step("the playbook makes a cluster, and its second run changes nothing", async () => {
      assert.deepEqual(await runPlaybook(tree, one, [two, three]), [3, 3, 3]);
      const { ip } = JSON.parse(await one.must("endpoint", "ls", "--json")).items[0];
      for (const host of [two, three]) await host.sh(`ip netns exec web ping -c 1 -w 20 ${ip}`);
      assert.deepEqual(await runPlaybook(tree, one, [two, three]), [0, 0, 0]);
    });
    await t.step("cloud-init joins when the managers come back with a new leader", async () => {
      await bootsEarly(four, [one, two, three]);
    });
    await t.step(
      "an agent that a repeated join starts without a leader stays, and gets ready",
      async () => {
        const { token } = await three.createToken();
        await two.killAgent();
        await four.killAgent();
        const { status, stderr } = await four.agent("join", two.address, "--token", token);
        assert.equal(status, 0, stderr);
        assert.match(stderr, /The agent is running, but is not ready/);
        await one.must("init");
        await four.ready();
        await four.addWorkload("late", ["shop"]);
      },
    );
  }));

function exampleOf(heading: string): string {
  const [, example] =
    new RegExp(`^## ${heading}$[^]*?^\`\`\`yaml\n([^]*?)^\`\`\``, "m").exec(DOCUMENT) ?? [];
  assert(example !== undefined, `the document has an example for ${heading}`);
  return example;
}

/** Resolves with the number of changes on each host. */
async function runPlaybook(
  tree: string,
  founder: ClusterHost,
  workers: readonly ClusterHost[],
): Promise<number[]> {
  const directory = Deno.makeTempDirSync({ prefix: "agent-ansible-" });
  const write = (name: string, text: string) =>
    Deno.writeTextFileSync(`${directory}/${name}`, text, { mode: 0o755 });
  // Its path is /proc/PID/root.
  const line = ({ name, lab }: ClusterHost) =>
    `${name} ansible_host=${lab.path("").split("/")[2]}\n`;
  try {
    write("site.yml", exampleOf("Ansible"));
    write("inventory", `[founder]\n${line(founder)}[workers]\n${workers.map(line).join("")}`);
    Deno.chmodSync(`${directory}/inventory`, 0o644);
    // In the place of ssh: its last arguments are the host and the command.
    write(
      "ssh",
      `#!/bin/bash\nexec nsenter --target "\${@: -2:1}" --all --wdns=/ -- env -i PATH=/usr/local/bin:/usr/bin:/usr/sbin sh -c "\${@: -1}"\n`,
    );
    Deno.copyFileSync(AGENT, `${directory}/agent`);
    const { success, stdout, stderr } = await new Deno.Command("/usr/bin/python3", {
      args: [
        `${tree}/usr/bin/ansible-playbook`,
        "--inventory=inventory",
        "--user=root",
        "site.yml",
      ],
      cwd: directory,
      stdin: "null",
      env: {
        HOME: directory,
        LC_ALL: "C.UTF-8",
        PYTHONPATH: `${tree}/usr/lib/python3/dist-packages`,
        ANSIBLE_NOCOLOR: "1",
        ANSIBLE_PIPELINING: "1",
        ANSIBLE_PYTHON_INTERPRETER: "/usr/bin/python3",
        ANSIBLE_REMOTE_TMP: "/run/ansible",
        ANSIBLE_SSH_EXECUTABLE: `${directory}/ssh`,
        ANSIBLE_SSH_TRANSFER_METHOD: "piped",
        ANSIBLE_TRANSPORT: "ssh",
      },
    }).output();
    const said = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
    assert(success, said);
    return [...said.matchAll(/ changed=(\d+) /g)].map(([, count]) => Number(count));
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}

/** The host boots while the leader and a second manager are down. The leader stays down. */
async function bootsEarly(
  host: ClusterHost,
  managers: readonly [ClusterHost, ClusterHost, ClusterHost],
): Promise<void> {
  const [leader, second, third] = managers;
  for (const { name } of [second, third]) await leader.must("node", "promote", name);
  await waitFor("three voters", async () => (await leader.ready()).manager?.voters.length === 3);
  const { token } = await leader.createToken();
  const seed = "/var/lib/cloud/seed/nocloud";
  await host.sh(`mkdir -p ${seed} && cp ${AGENT} /usr/local/bin/agent`);
  const files = {
    [`${seed}/meta-data`]: "instance-id: first\n",
    [`${seed}/user-data`]: exampleOf("cloud-init").replace("AGTKN-1-…", token),
    "/etc/cloud/cloud.cfg": CLOUD_CONFIG,
    "/etc/hosts": `${host.address} ${host.name}\n` +
      managers.map(({ address }) => `${address} manager.example.com\n`).join(""),
  };
  for (const [path, text] of Object.entries(files)) {
    Deno.writeTextFileSync(host.lab.path(path), text);
  }
  await host.sh(`cloud-init schema --config-file ${seed}/user-data`);
  await host.sh("cloud-init init --local && cloud-init init && cloud-init modules --mode=config");
  await leader.killAgent();
  await second.killAgent();
  const booting = host.start([
    "sh",
    "-c",
    "PATH=/usr/local/bin:$PATH cloud-init modules --mode=final",
  ], { output: "null" });
  await waitFor(
    "the join to wait",
    () => host.sh("grep 'Waiting up to 15 minutes' /var/log/cloud-init-output.log"),
  );
  assert.equal(
    JSON.parse(await second.must("join", leader.address, "--token", token, "--json")).changed,
    true,
  );
  assert.equal(await booting.status, 0, await host.sh("cat /var/log/cloud-init-output.log"));
  await host.ready();
  const { labels, claimedLabels } = await third.socket.get<NodeView>(`/v1/nodes/${host.name}`);
  assert.deepEqual([labels, claimedLabels], [{ rack: "a" }, ["rack"]]);
}
