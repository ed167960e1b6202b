// needs: root vxlan nft by-name
// uses: 648144cf
import { isBlamed, isHealthy, listen, nftRule, planted } from "../e2e/trace/traces.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { releasedProgram } from "./rolling.ts";

Deno.test("hosts of 648144cf and of today take part in each other's traces and checks", () =>
  withHosts(3, async (_lab, [manager, old, fresh]) => {
    const released = await releasedProgram("648144cf");
    await manager.lab.exec(released, "init");
    for (const [host, program] of [[old, released], [fresh, AGENT]] as const) {
      const [token] = /AGTKN-1-\S+/.exec(await manager.must("token", "create")) ?? [];
      await host.lab.exec(program, "join", manager.address, "--token", `${token}`);
    }
    await manager.createNetwork("shop");
    const db = await old.addWorkload("db", ["shop"], { name: "db" });
    const web = await fresh.addWorkload("web", ["shop"], { name: "web" });
    await Promise.all([listen(db, 80), listen(web, 80)]);
    await waitFor("web to reach db", () => web.reaches(db.ip));
    const bothWays = async () => {
      for (const [from, to] of [[web, db], [db, web]]) {
        const words = `${from.name} ${to.name} 80`;
        for (const protocol of ["tcp", "udp"]) {
          await isHealthy(manager, `${words}/${protocol}`, /delivered to/, /ok size/);
        }
        await planted(
          to,
          nftRule("input", "tcp dport 80 drop"),
          () => isBlamed(manager, words, "workload-firewall"),
        );
      }
      await manager.must("network", "check", "shop");
    };
    await bothWays();

    await manager.killAgent();
    await manager.restartAgent();
    await waitFor(
      "both hosts to answer the new leader",
      () => manager.must("network", "check", "shop"),
    );
    await Promise.all([old.ready(), fresh.ready()]);
    await bothWays();
    await isHealthy(manager, "web db 80", /ok loss/, /ok connect/);
    await isHealthy(manager, "db web 80", /unknown connect: .*host2 runs a version/);
    await planted(
      db,
      nftRule("input", "ct state established drop"),
      () => isBlamed(manager, "web db 80", "unseen", /bad connect/),
    );
  }));
