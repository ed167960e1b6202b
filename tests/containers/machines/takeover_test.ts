// needs: root vxlan nft
/** What the agent does when a guest takes over a container's interfaces. A second namespace stands in for the guest. */
import assert from "node:assert/strict";
import { withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { cni, container } from "../plugin_calls.ts";
import { doctorOf, formScene, OUTSIDE, prints, startServer, traceOf } from "./scene.ts";

/**
 * Gives the interfaces of a namespace to the namespace `NAME-guest`. With `mirror`, it copies one after the other and deletes
 * their addresses, as gVisor does. With `redirect`, it takes only eth0, as Firecracker's and Kata's tc filters do.
 */
const takeOver = (name, way) =>
  `set -e; guest=${name}-guest; ip netns add $guest
  for link in eth0 ${way === "mirror" ? "gw0" : ""}; do
    addresses=$(ip -n ${name} -o address show $link scope global | awk '{ print $4 }')
    routes=$(ip -n ${name} -4 route show dev $link | sed 's/ proto [^ ]*//; s/ src [^ ]*//' | sort)
    mac=$(ip -n ${name} -br link show $link | awk '{ print $3 }')
    [ ${way} = redirect ] || for one in $addresses; do ip -n ${name} address delete $one dev $link; done
    ip -n ${name} link add to-$link up type veth peer name $link address $mac netns $guest
    tc -n ${name} qdisc add dev $link ingress
    tc -n ${name} qdisc add dev to-$link ingress
    tc -n ${name} filter add dev $link ingress u32 match u32 0 0 action mirred egress ${way} dev to-$link
    tc -n ${name} filter add dev to-$link ingress u32 match u32 0 0 action mirred egress redirect dev $link
    ip -n $guest link set $link up
    for one in $addresses; do ip -n $guest address add $one dev $link; done
    echo "$routes" | while read -r route; do [ -z "$route" ] || ip -n $guest route replace $route dev $link; done
  done`;

Deno.test("a guest that takes over a container's interfaces", (t) =>
  withHosts(2, async (_, [host, outside]) => {
    await formScene([host], outside);
    await host.createNetwork("shop");
    await host.sh("mount -t tmpfs tmpfs /opt");
    await host.must("cni", "install", "--directory", "/opt/cni/bin");
    const web = await startServer(host);
    const add = async (name, config) => {
      await host.sh(`ip netns add ${name}`);
      await cni(host, "ADD", config, { ...container(name), CNI_ARGS: `K8S_POD_NAME=${name}` });
    };
    const within = (name) => (script) =>
      host.lab.exec("ip", "netns", "exec", name, "sh", "-c", script);
    const works = async (name) => {
      await prints(within(name), `curl -fsS -m 5 ${web.ip}`, "web");
      await prints(within(name), `curl -fsS -m 5 ${OUTSIDE}`, "outside");
    };

    await t.step("with the option, an ordinary container works as before", async () => {
      await add("boxed", { sandboxed: true });
      await works("boxed");
      assert.match(await traceOf(host, "boxed", "web", "80"), /^reached/);
      await assert.rejects(add("typo", { sandboxed: "yes" }), /sandboxed must be true or false/);
    });
    await t.step("a sandbox keeps its addresses, and has TCP and egress", async () => {
      await host.sh(takeOver("boxed", "mirror"));
      await host.killAgent();
      await host.restartAgent();
      assert.deepEqual(await host.plan(), []);
      assert.equal(await host.sh("ip -n boxed -4 -o address show scope global"), "");
      await works("boxed-guest");
      assert.doesNotMatch(await doctorOf(host), /boxed/);
    });
    await t.step("netavark has the option too", async () => {
      await host.sh("ip netns add pod");
      const network = { name: "shop", options: { sandboxed: "true" } };
      const request = { container_id: "pod", network, network_options: { interface_name: "eth0" } };
      await host.sh(`echo '${JSON.stringify(request)}' | /opt/cni/bin/agent setup /run/netns/pod`);
      await host.sh(takeOver("pod", "mirror"));
      await works("pod-guest");
    });
    await t.step("without the option, doctor names it until the container ends", async () => {
      await add("tenant", {});
      await host.sh(takeOver("tenant", "mirror"));
      const isNamed = async () =>
        /address of tenant .*"sandboxed": true/.test(await doctorOf(host));
      await waitFor("the notice", isNamed);
      await cni(host, "DEL", {}, container("tenant"));
      await waitFor("its end", async () => !await isNamed());
    });
    await t.step("a mirror for monitoring does not count as a guest", async () => {
      await add("watched", {});
      await within("watched")(`set -e
        ip link add monitor up type veth; tc qdisc add dev eth0 ingress
        tc filter add dev eth0 ingress u32 match u32 0 0 action mirred egress mirror dev monitor`);
      assert.match(await traceOf(host, "watched", "web", "80"), /^reached/);
    });
    await t.step("a trace gives no verdict for a guest that it cannot probe", async () => {
      await add("vm1", {});
      await host.sh(takeOver("vm1", "redirect"));
      for (const ends of [["vm1", OUTSIDE], ["vm1", "web"], ["boxed", "web"]]) {
        assert.match(
          await traceOf(host, ...ends, "80"),
          /^unknown: .*cannot send a probe from the guest/,
        );
      }
      for (const name of ["vm1", "boxed"]) {
        assert.match(await traceOf(host, "web", name, "80"), /^(unknown|failed)/);
        const server = [
          "ip",
          "netns",
          "exec",
          `${name}-guest`,
          "python3",
          "-S",
          "-m",
          "http.server",
          "80",
        ];
        host.start(server, { output: "null" });
        await waitFor("the guest's server", () => web.sh(`curl -fsS -m 5 ${name}`));
        assert.match(await traceOf(host, "web", name, "80"), /^reached/);
        assert.match(await traceOf(host, "web", name, "53/udp"), /^(unknown|failed)/);
      }
      await host.must("network", "update", "shop", "--default", "deny", "--force");
      assert.match(await traceOf(host, "vm1", "web", "80"), /^failed: .*rule/);
    });
  }));
