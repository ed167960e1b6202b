// needs: root esp nft rules by-name
import assert from "node:assert/strict";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { type Internet, nameServerCommand, withInternet } from "./providers.ts";
import { runQuickStart } from "./quick_start.ts";

const [RESOLVER, BASTION, GATEWAY] = ["10.64.0.2", "10.64.1.20", "10.64.10.1"];

/** Keeps one connection open, as sshd does. */
const LOGIN_SERVER = `import socket, time
connection = socket.create_server(("", 22)).accept()
time.sleep(600)`;

const resolves = (host: ClusterHost) => host.sh("timeout 5 getent hosts example.com");

/**
 * The VPC is 10.64.0.0/16, and each server's route covers only its own subnet. The name server and a bastion are in the
 * first two subnets of the pool. Only host2 uses them, and the bastion is logged in there.
 */
function withVpc(test: (hosts: [ClusterHost, ClusterHost]) => Promise<void>): Promise<void> {
  return withInternet(async (internet: Internet) => {
    const cloud = await internet.provider("198.51.100.0/24");
    await cloud.router.exec("ip", "address", "add", `${RESOLVER}/32`, "dev", "lo");
    const one = await cloud.server("host1", { address: "10.64.10.5/24", gateway: GATEWAY });
    const two = await cloud.server("host2", {
      address: "10.64.10.6/24",
      gateway: GATEWAY,
      nameServer: RESOLVER,
    });
    const bastion = await cloud.server("bastion", {
      address: `${BASTION}/24`,
      gateway: "10.64.1.1",
    });
    const nameServer = cloud.router.spawn(nameServerCommand(RESOLVER), { output: "null" });
    try {
      two.start(["/usr/bin/python3", "-S", "-c", LOGIN_SERVER], { output: "null" });
      await waitFor("the login server", () => two.sh("ss -Hltn sport 22 | grep LISTEN"));
      bastion.start(["bash", "-c", `exec 3</dev/tcp/${two.address}/22; exec sleep 600`]);
      await waitFor("the login", () => two.sh(`ss -Htn dst ${BASTION} | grep ESTAB`));
      await waitFor("the name server", () => resolves(two));
      await test([one, two]);
    } finally {
      await cloud.router.stop();
      await nameServer.status;
    }
  });
}

Deno.test("the quick start works in a VPC that overlaps the pool, and cuts nothing off", () =>
  withVpc(async (hosts) => {
    const [one, two] = hosts;
    await runQuickStart(hosts, {
      whileRunning: async () => {
        assert.match(await one.must("network", "ls"), /shop +10\.64\.2\.0\/24/);
        await resolves(two);
        await two.sh(`ping -c 1 -W 5 ${BASTION}`);
      },
    });
  }));

Deno.test("a host that joins later warns before it loses its name server and a login, and doctor reports both", () =>
  withVpc(async ([one, two]) => {
    await one.must("init");
    for (const name of ["shop", "bank"]) await one.must("network", "create", name);
    const { token } = await one.createToken();
    const { status, stderr } = await two.agent("join", one.address, "--token", token);
    assert.equal(status, 0, stderr);
    assert.match(
      stderr.replaceAll(/\s+/g, " "),
      /name server 10\.64\.0\.2; this host has a connection with 10\.64\.1\.20\..*Starting the agent/,
    );
    const losses = async (host: ClusterHost) => {
      const { items } = JSON.parse((await host.agent("doctor", "--json")).stdout);
      return items.flatMap(({ notices }) => notices).filter(({ title }) =>
        /name server|lost its conn/.test(title)
      );
    };
    for (const host of [one, two]) {
      await waitFor("both losses", async () => (await losses(host)).length === 2);
    }
    for (const { command } of await losses(two)) await two.sh(command.replace("GATEWAY", GATEWAY));
    await waitFor("no loss", async () => (await losses(two)).length === 0);
    await waitFor("the name server", () => resolves(two));
    await two.sh(`ping -c 1 -W 5 ${BASTION}`);
  }));
