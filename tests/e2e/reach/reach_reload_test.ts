// needs: root vxlan nft
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Talks } from "../../lab/traffic/talks.ts";
import { whileStopped } from "../anywhere/scene.ts";

Deno.test("translated connections outlast a reload of the host's firewall", () =>
  withHosts(2, async (_lab, [host, outside]) => {
    await Cluster.form([host]);
    await host.createNetwork("shop");
    const web = await host.addWorkload("web", ["shop"], {
      publish: [{ protocol: "tcp", hostPort: 8080, port: 80 }],
    });
    const stranger = { name: outside.name, netns: outside.lab.netns };
    using talks = new Talks();
    const pass = [
      talks.open(web, stranger, outside.address, 80),
      talks.open(stranger, web, host.address, 8080, { server: { ip: web.ip, port: 80 } }),
    ];
    await talks.expect({ pass, stop: [] });
    await host.sh("{ echo flush ruleset; nft list ruleset; } >/run/saved.nft");

    // A frozen agent makes the gap before its repair as long as the test needs.
    await whileStopped([host], async () => {
      await host.sh("nft flush ruleset");
      for (const talk of pass) talk.say();
      await talks.until("answers in the gap", () => pass.every(({ heard }) => heard === 2));
      await talks.expect({ pass: [talks.open(web, stranger, outside.address, 81)], stop: [] });
    });
    await waitFor("the repair", () => host.sh("nft list table ip agent_gateway"));

    await host.sh("nft -f /run/saved.nft");
    assert.equal(await host.sh("nft list tables | grep -c agent_nat"), "1\n");
    await host.killAgent();
    await waitFor(
      "the end of the anchor",
      async () => !/agent_nat/.test(await host.sh("nft list tables")),
    );

    // For a table with an owner, `nft` 1.0.6 prints freed memory, or breaks off its JSON. So a copy stands in for the anchor.
    const copy = { nftables: [{ table: { family: "ip", name: "agent_nat " } }] };
    await host.sh(`set -e; echo '${JSON.stringify(copy)}' >/run/copy.json; nft -j -f /run/copy.json
      nft -j list ruleset ip >/run/saved.json`);

    // As at a boot, the JSON loads as it is. Its copy of the anchor must not keep the real one away.
    await host.sh("nft flush ruleset && nft -j -f /run/saved.json");
    await host.restartAgent();
    await waitFor("a new anchor", () => host.sh("nft list ruleset ip | grep 'flags owner'"));

    // The manual's command for JSON. From a pipe, `nft` would accept text that is no JSON.
    await assert.rejects(host.sh("nft -c -j -f /run/saved.json"), /Operation not permitted/);
    await host.sh(`set -e; sed 's/"agent_nat "/"agent_nat"/g' /run/saved.json >/run/edited.json
      nft -c -j -f /run/edited.json`);
  }));
