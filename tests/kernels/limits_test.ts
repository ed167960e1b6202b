// needs: root vxlan nft by-name
/** What connection limits rely on in a kernel: an element of a set keeps its count while the rules around it are replaced. */
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

/** Tries so many connections, prints how many were made, and keeps them until its input ends. Such guests have no Python. */
const OPEN =
  `for _ in $(seq $2); do { exec {one}<>/dev/tcp/$1/7000; } 2>/dev/null && made=$((made + 1)); done
  echo \${made:-0}; read -r; true`;

Deno.test("connection limits refuse the excess, and a count outlasts its rule", () =>
  withHosts(2, async (_, [host, outside]) => {
    outside.start("busybox httpd -f -p 7000 -h /run".split(" "), { output: "null" });
    await Cluster.form([host]);
    await host.must("network", "create", "acme", "--max-connections", "10");
    await host.must("netns", "add", "crawler", "acme");
    Deno.writeTextFileSync(host.lab.path("/run/open"), OPEN);
    const opening = (count) => `ip netns exec crawler bash /run/open ${outside.address} ${count}`;
    const open = async (count) => (await host.sh(`${opening(count)} </dev/null`)).trim();
    const change = async (...options) => {
      await host.must("network", "update", "acme", ...options);
      await waitFor(
        "the new rules",
        async () =>
          (await host.sh("ip netns exec agent_gateway nft list table inet agent_limits"))
            .includes(`rate${options.at(-1)} `),
      );
    };
    await waitFor("the server", async () => await open(1) === "1");

    await host.sh("mkfifo /run/never; touch /run/held");
    host.start(["sh", "-c", `exec ${opening(15)} <>/run/never >/run/held`], { output: "null" });
    const held = await waitFor("the result", async () => (await host.sh("cat /run/held")) || null);
    assert.equal(held.trim(), "10");
    await change("--max-connection-rate", "500");
    assert.equal(await open(3), "0");
    // The agent reads the table back as it has written it.
    assert.doesNotMatch(await host.must("plan"), /agent_limits/);
    await change("--max-connections", "0", "--max-connection-rate", "1");
    assert.match(await open(20), /^[1-9]$/);
  }));
