import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../src/protocol/mod.ts";
import type { SiteSummary } from "../../src/protocol/schema/mod.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { Flow } from "../lab/traffic/flow.ts";
import { MARKER } from "../lab/traffic/frames.ts";
import { Talks } from "../lab/traffic/talks.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";
import { storedObjects } from "./stored_objects.ts";

/** Upgrades a cluster of a release with this format level under traffic, and takes one worker back. */
export async function upgradeTwoSites(
  release: string,
  level: number,
  { far: kind }: { readonly far: "hub" | "spoke" } = { far: "hub" },
): Promise<void> {
  const old = await releasedProgram(release);
  await withHosts(3, async (lab, [manager, near, far]) => {
    const cluster = await MixedCluster.form([manager, near, far], old, 1);
    await cluster.must(manager, "node", "update", far.name, "--new-site", "far");
    if (kind === "spoke") await cluster.must(manager, "site", "update", "far", "--spoke");
    // A network admits a spoke only by name.
    const ids = (await manager.list("nodes")).map(({ id }) => id);
    const admits = kind === "spoke" ? { allowedNodes: { ids, labels: {} } } : {};
    await manager.createNetwork("vault", {
      ...admits,
      encrypted: true,
      ipv6: true,
      defaultAction: "deny",
    });
    await manager.createNetwork("plain", admits);
    const rule = ["--from", "any", "--to", "any", "--port", "5002-5004/udp"];
    await cluster.must(manager, "rule", "add", "vault", ...rule);
    const publish = [{ hostPort: 8443, port: 80, mode: "ingress" }] as const;
    const vault = [
      await manager.addWorkload("a", ["vault"], { name: "a", publish }),
      await near.addWorkload("b", ["vault"]),
      await far.addWorkload("c", ["vault"]),
    ];
    const plain = [await near.addWorkload("d", ["plain"]), await far.addWorkload("e", ["plain"])];
    const stored = () =>
      Promise.all([storedObjects(manager), manager.socket.get("/v1/networks/vault/rules")]);
    const before = await stored();
    const filter = "not tcp port 7443";
    const capture = await Capture.start({ host: lab.underlay, device: "underlay", filter });
    using inVault = await Flow.start(vault);
    using inPlain = await Flow.start(plain);
    const goesOn = async () => {
      await inVault.goesOn();
      await inPlain.goesOn();
      using talks = new Talks();
      const server = { ip: vault[0].ip, port: 80 };
      await talks.expect({
        // A spoke has no ingress ports.
        pass: (kind === "spoke" ? [near] : [near, far]).map(({ address }) =>
          talks.open(manager.lab, vault[0], address, 8443, { server })
        ),
        stop: [talks.open(vault[1], vault[2], vault[2].ip, 81)],
      });
    };

    for (const host of [near, far]) await cluster.install(host, AGENT);
    await goesOn();
    assert.equal(await cluster.level(), level);
    await cluster.install(far, old);
    await cluster.install(manager, AGENT);
    await waitFor("the level to rise", async () => await cluster.level() === OWN_LEVEL);
    assert.deepEqual(await stored(), before);
    const { items: sites } = await manager.socket.get<{ items: SiteSummary[] }>("/v1/sites");
    assert.deepEqual(
      sites.map(({ name, isSpoke, nodeCount }) => [name, isSpoke, nodeCount]),
      [["default", false, 2], ["far", kind === "spoke", 1]],
    );
    // The far host still runs the release.
    await cluster.must(manager, "site", "rename", "far", "harbour");
    await cluster.must(manager, "network", "rotate", "vault", "--wait");
    await goesOn();

    await inVault.lostNothing();
    await inPlain.lostNothing();
    await capture.end();
    assert.notDeepEqual(await capture.packets("esp"), []);
    assert(!await capture.contains(MARKER));

    // The far host runs the release, and its peer now has only TCP.
    await near.sh(`nft 'table inet no_udp {
      chain in { type filter hook input priority -500; iif != lo udp dport 19998 drop; }
      chain out { type filter hook output priority -500; oif != lo udp dport 19998 drop; }
    }'`);
    await waitFor("packets by TCP", () => plain[1].reaches(plain[0].ip));
  });
}
