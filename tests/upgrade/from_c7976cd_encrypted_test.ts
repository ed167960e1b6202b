// needs: root vxlan esp nft by-name
import assert from "node:assert/strict";
import { withHosts } from "../lab/cluster/cluster.ts";
import { sasOf } from "../lab/cluster/encryption.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { formOld } from "./c7976cd_hosts.ts";

Deno.test("an encrypted network of c7976cd goes on under new keys", async () => {
  await withHosts(2, async (_lab, hosts) => {
    const [manager, worker] = hosts;
    assert.ok(manager && worker);
    await formOld(hosts, 1);
    await manager.createNetwork("secret", { encrypted: true });
    const a = await waitFor("a workload", () => manager.addWorkload("a", ["secret"]));
    const b = await waitFor("a workload", () => worker.addWorkload("b", ["secret"]));
    await waitFor("an answer", () => a.reaches(b.ip));
    const allSas = async () => (await Promise.all(hosts.map(sasOf))).flat();
    const old = await allSas();
    assert.equal(old.length, 4);

    // The new program unpacks itself now, as it does when it is installed.
    for (const host of hosts) await host.must("--version");
    for (const host of hosts) await host.killAgent();
    for (const host of hosts) host.startAgent();
    await Promise.all(hosts.map((host) => host.ready()));
    await waitFor("only new keys", async () => {
      const sas = await allSas();
      for (const { key, added } of sas) {
        const before = old.filter((sa) => sa.key === key);
        if (before.length > 0 && !before.some((sa) => sa.added === added)) return "twice";
      }
      return sas.length === 4 && sas.every(({ key }) => !old.some((sa) => sa.key === key));
    }).then((found) => assert.equal(found, true, "no key is installed twice"));
    await waitFor("an answer", () => a.reaches(b.ip));
    for (const host of hosts) {
      await waitFor("an empty plan", async () => (await host.plan()).length === 0);
    }
  });
});
