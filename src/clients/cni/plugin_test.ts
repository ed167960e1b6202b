import assert from "node:assert/strict";
import { runPlugin } from "./plugin.ts";

const PLAIN = {
  id: "n",
  name: "shop",
  subnet: "10.64.0.0/24",
  internal: false,
  encrypted: false,
  encryption: null,
};
const CLOSED = { ...PLAIN, internal: true, encrypted: true, encryption: {} };

/** Returns the error message, or "attached". `leader: null` is a host that is offline. */
async function run(call, { own = [], leader = [PLAIN] } = {}) {
  let isAttached = false;
  const agent = {
    projection: () => Promise.resolve({ networks: own }),
    joinableNetworks: () => leader ?? Promise.reject(new Error("offline")),
    attachments: () => [],
    attach: () => {
      isAttached = true;
      return {
        interfaces: [{ ip: "10.64.0.2", prefixLength: 24 }],
        dns: { nameservers: [], options: [] },
      };
    },
  };
  const { exitCode, output } = await runPlugin(call, { agent, isTransient: () => false });
  assert.equal(exitCode, isAttached ? 0 : 1);
  return isAttached ? "attached" : output.msg ?? output.error;
}

const cni = (config, CNI_ARGS = "") => ({
  args: [],
  env: {
    CNI_COMMAND: "ADD",
    CNI_CONTAINERID: "c",
    CNI_IFNAME: "eth0",
    CNI_NETNS: "/run/netns/c",
    CNI_ARGS,
  },
  input: JSON.stringify({ cniVersion: "1.0.0", name: "shop", type: "agent", ...config }),
});
const netavark = (network) => ({
  args: ["setup", "/run/netns/c"],
  input: JSON.stringify({
    container_id: "c",
    network: { name: "shop", ...network },
    network_options: { interface_name: "eth0" },
  }),
});

Deno.test("a container that asks for protection starts only on a network that has it, also offline", async () => {
  for (
    const call of [
      cni({ encrypted: true }),
      cni({ Encrytped: "true" }),
      cni({ internal: true }),
      cni({ ipam: { internal: true } }),
      cni({ args: { cni: { encrypted: true } } }),
      cni({}, "ENCRYPTED=1"),
      netavark({ internal: true }),
      netavark({ ipam_options: { encrypted: "" } }),
    ]
  ) {
    assert.match(await run(call, { own: [PLAIN] }), /requests protection/, call.input);
    assert.equal(await run(call, { leader: [CLOSED] }), "attached");
    assert.equal(await run(call, { own: [CLOSED], leader: null }), "attached");
  }
});

Deno.test("an unfinished switchover is not encryption, and an option that no host can verify stops no container", async () => {
  const own = [{ ...CLOSED, switchover: { step: "test" } }];
  assert.match(await run(cni({ encrypted: true }), { own }), /--encrypted --wait/);
  assert.equal(
    await run(cni({ egress: "deny", policy: { type: "k8s" } }), { leader: null }),
    "attached",
  );
  assert.match(await run(netavark({ options: { encrypted: "true" } })), /no option/);
});

Deno.test("the usual fields of runtimes ask for nothing", async () => {
  const config = {
    encrypted: false,
    isDefaultGateway: true,
    ipMasq: true,
    ipam: { routes: [] },
    capabilities: { bandwidth: true },
    dns: {},
  };
  const network = {
    internal: false,
    dns_enabled: true,
    ipv6_enabled: false,
    routes: [],
    labels: { ingress: "a" },
    created: "",
    driver: "agent",
  };
  for (const call of [cni(config, "IgnoreUnknown=1;K8S_POD_NAME=ingress"), netavark(network)]) {
    assert.equal(await run(call, { leader: null }), "attached");
  }
});
