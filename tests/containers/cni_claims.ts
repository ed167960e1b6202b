/**
 * What sections 2 and 5 of the CNI specification 1.1.0 demand of a plugin. The rules for delegated plugins do
 * not apply, because `ipam` is refused.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { attachmentsOf } from "./leftovers.ts";
import { type Claims, cni, container } from "./plugin_calls.ts";

const keysOf = async (host: ClusterHost) =>
  (await attachmentsOf(host)).map((one) => one.container).sort();

const namesOf = async (host: ClusterHost) =>
  (await attachmentsOf(host)).map(({ name, aliases }) => [...aliases, name].join(" ").trim())
    .sort();

export const CNI_CLAIMS: Claims = {
  async "VERSION must repeat the version of its input, and list the supported ones"({ host }) {
    assert.deepEqual(await cni(host, "VERSION", { cniVersion: "0.4.0" }, {}), {
      cniVersion: "0.4.0",
      supportedVersions: ["0.3.0", "0.3.1", "0.4.0", "1.0.0", "1.1.0"],
    });
  },
  async "ADD must make CNI_IFNAME and print it in the input's version, with no STATUS before"(
    { host },
  ) {
    const forms = [["0.3.1", { version: "4" }], ["0.4.0", { version: "4" }], ["1.0.0", {}], [
      "1.1.0",
      {},
    ]] as const;
    for (const [cniVersion, more] of forms) {
      const name = `net${cniVersion.replaceAll(".", "")}`;
      const env = { ...container("a"), CNI_IFNAME: name, CNI_ARGS: "K8S_POD_NAME=a" };
      const result = await cni(host, "ADD", { cniVersion }, env);
      const [{ address: mac, mtu, addr_info: [ip] }] = JSON.parse(
        await host.sh(`ip -n a -json address show ${name}`),
      );
      assert.deepEqual(result, {
        cniVersion,
        interfaces: [{
          name,
          mac,
          sandbox: "/run/netns/a",
          ...(cniVersion === "1.1.0" ? { mtu } : {}),
        }],
        ips: [{ address: `${ip.local}/${ip.prefixlen}`, interface: 0, ...more }],
        dns: { nameservers: ["10.64.0.1"], search: ["agent.internal"], options: ["ndots:0"] },
      });
    }
  },
  async "ADD must print prevResult with its own changes"({ host }) {
    const prevResult = {
      interfaces: [{ name: "cni0" }],
      ips: [{ address: "10.88.0.2/16", interface: 0 }],
      routes: [{ dst: "0.0.0.0/0" }],
      dns: { nameservers: ["10.88.0.1"], domain: "example" },
    };
    const result = await cni(host, "ADD", { prevResult, runtimeConfig: { ips: ["10.64.0.9/24"] } });
    assert.deepEqual(result.interfaces[0], { name: "cni0" });
    assert.deepEqual(result.ips, [...prevResult.ips, { address: "10.64.0.9/24", interface: 1 }]);
    assert.deepEqual(result.routes, prevResult.routes);
    assert.deepEqual(result.dns, {
      nameservers: ["10.64.0.1", "10.88.0.1"],
      domain: "example",
      search: ["agent.internal"],
      options: ["ndots:0"],
    });
  },
  async "ADD must fail if the interface exists, and leaves it alone"({ host }) {
    await host.sh("ip -n b link add eth0 type bridge");
    await assert.rejects(cni(host, "ADD", {}, container("b")), {
      code: 100,
      msg: /already has an interface named eth0/,
    });
    await cni(host, "ADD");
    await assert.rejects(cni(host, "ADD"), { code: 100, msg: /already/ });
    await host.sh("ip -n a link show eth0");
  },
  async "ADD replaces the attachment of a container's earlier namespace"({ host }) {
    await cni(host, "ADD");
    await cni(host, "ADD", {}, { ...container("a"), CNI_NETNS: "/run/netns/b" });
    assert.deepEqual((await attachmentsOf(host)).map(({ netns }) => netns), ["/run/netns/b"]);
  },
  async "ADD reads ports as containerd writes them, and Nomad's group"({ host }) {
    const portMappings = [{ HostPort: 53, ContainerPort: 54, Protocol: "UDP", HostIP: "0.0.0.0" }];
    const env = { ...container("a"), CNI_ARGS: "IgnoreUnknown=1;NOMAD_GROUP_NAME=Cache" };
    await cni(host, "ADD", { runtimeConfig: { portMappings, aliases: ["db"] } }, env);
    const [made] = await attachmentsOf(host);
    assert.deepEqual(made?.ports, [{
      mode: "host",
      protocol: "udp",
      hostAddress: null,
      hostPort: 53,
      port: 54,
    }]);
    assert.deepEqual(made?.aliases.toSorted(), ["cache", "db"]);
  },
  async "ADD sets the loopback up"({ host }) {
    await cni(host, "ADD");
    await host.sh("ip netns exec a ping -c 1 127.0.0.1");
  },
  async "ADD gives a pod its name if that is free, and always an alias with its namespace"(
    { host },
  ) {
    for (const name of ["a", "b"]) {
      const CNI_ARGS = `K8S_POD_NAMESPACE=${name};K8S_POD_NAME=web`;
      await cni(host, "ADD", {}, { ...container(name), CNI_ARGS });
    }
    assert.deepEqual(await namesOf(host), ["a-web web", "b-web"]);
  },
  async "ADD refuses a container whose name is taken, but no group whose JOB-GROUP is"({ host }) {
    const add = (name: string, CNI_ARGS: string) =>
      cni(host, "ADD", {}, { ...container(name), CNI_ARGS });
    await add("a", "K8S_POD_NAME=shop-web");
    await assert.rejects(add("b", "K8S_POD_NAME=shop-web"), {
      code: 100,
      msg: /is already called/,
    });
    await add("b", "NOMAD_JOB_ID=shop;NOMAD_GROUP_NAME=web");
    assert.deepEqual(await namesOf(host), ["shop-web", "web"]);
  },
  async "DEL must succeed repeatedly, without CNI_NETNS or prevResult, and when all is gone"(
    { host },
  ) {
    for (const name of ["a", "b"]) await cni(host, "ADD", {}, container(name));
    assert.equal(await cni(host, "DEL", {}, { ...container("a"), CNI_NETNS: "" }), null);
    assert.doesNotMatch(await host.sh("ip -n a link"), /eth0/);
    await cni(host, "DEL");
    assert.deepEqual(await keysOf(host), ["cni/shop/b/eth0"]);
    await host.sh("ip netns delete b");
    await cni(host, "DEL", {}, container("b"));
    assert.deepEqual(await keysOf(host), []);
  },
  async "CHECK must pass at once after ADD, and allow for the changes of later plugins"({ host }) {
    const prevResult = await cni(host, "ADD");
    assert.equal(await cni(host, "CHECK", { prevResult }), null);
    await host.sh("ip -n a route add 198.51.100.0/24 dev eth0");
    await cni(host, "CHECK", {
      prevResult: { ...prevResult, routes: [{ dst: "198.51.100.0/24" }] },
    });
  },
  async "CHECK must consult prevResult, and fails when the interface is gone"({ host }) {
    const prevResult = await cni(host, "ADD");
    const ips = [{ address: "10.64.0.200/24", interface: 0 }];
    await assert.rejects(cni(host, "CHECK", { prevResult: { ...prevResult, ips } }), { code: 101 });
    await cni(host, "DEL");
    await assert.rejects(cni(host, "CHECK", { prevResult }), {
      code: 101,
      msg: /no interface eth0/,
    });
  },
  async "CHECK waits for an agent that restarts"({ host }) {
    const prevResult = await cni(host, "ADD");
    await host.killAgent();
    const patient = cni(host, "CHECK", { prevResult });
    await assert.rejects(cni(host, "CHECK", { prevResult, waitSeconds: 1 }), { code: 11 });
    await Promise.all([patient, host.restartAgent()]);
  },
  async "GC removes the attachments of its configuration that are not listed, and no others"(
    { host },
  ) {
    for (const name of ["a", "b"]) await cni(host, "ADD", {}, container(name));
    await cni(host, "ADD", { name: "shop2", network: "shop" }, {
      ...container("b"),
      CNI_IFNAME: "eth1",
    });
    await assert.rejects(cni(host, "GC", {}, {}), { code: 7 });
    const valid = { "cni.dev/valid-attachments": [{ containerID: "a", ifname: "eth0" }] };
    assert.equal(await cni(host, "GC", valid, {}), null);
    assert.deepEqual(await keysOf(host), ["cni/shop/a/eth0", "cni/shop2/b/eth1"]);
  },
  async "an error must have its code, and name the field or the variables"({ host }) {
    const invalid = { CNI_CONTAINERID: "a/b", CNI_IFNAME: "longer-than-fifteen" };
    await assert.rejects(cni(host, "ADD", { cniVersion: "0.2.0" }), { code: 1 });
    await assert.rejects(cni(host, "CHECK", { cniVersion: "0.3.1" }), {
      code: 1,
      cniVersion: "0.3.1",
    });
    await assert.rejects(cni(host, "ADD", { ipam: { type: "dhcp" } }), {
      code: 2,
      msg: /ipam.*dhcp/,
    });
    await assert.rejects(cni(host, "ADD", {}, invalid), {
      code: 4,
      msg: /CNI_CONTAINERID, CNI_IFNAME, CNI_NETNS/,
    });
    await assert.rejects(cni(host, "MAKE"), { code: 4, msg: /CNI_COMMAND/ });
    await assert.rejects(cni(host, "ADD", "{"), { code: 6 });
    await assert.rejects(cni(host, "ADD", { prevResult: { ips: 1 } }), {
      code: 7,
      msg: /prevResult.ips/,
    });
    assert.deepEqual(await keysOf(host), []);
  },
  async "STATUS must succeed only when ADD can; without a leader ADD waits, and DEL works"(
    { cluster, host },
  ) {
    assert.equal(await cni(host, "STATUS", {}, {}), null);
    await assert.rejects(cni(host, "STATUS", { name: "none" }, {}), { code: 50 });
    await host.killAgent();
    await assert.rejects(cni(host, "STATUS", {}, {}), {
      code: 51,
      msg: /The agent is not running/,
    });
    await assert.rejects(cni(host, "ADD", { waitSeconds: 0 }), { code: 11 });
    await Promise.all([cni(host, "ADD"), host.restartAgent()]);
    await cluster.manager.killAgent();
    await waitFor(
      "STATUS to fail",
      () => cni(host, "STATUS", {}, {}).catch(({ code }) => code === 50),
    );
    const patient = cni(host, "ADD", {}, container("b"));
    const hasty = cni(host, "ADD", { waitSeconds: 0 }, { ...container("b"), CNI_IFNAME: "eth1" });
    await assert.rejects(hasty, { code: 11, msg: /unavailable/ });
    await cni(host, "DEL");
    await Promise.all([patient, cluster.manager.restartAgent()]);
    assert.deepEqual(await keysOf(host), ["cni/shop/b/eth0"]);
  },
};
