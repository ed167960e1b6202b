// needs: root vxlan nft rules by-name
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { addPrograms } from "../../lab/cluster/programs.ts";
import { applyEverywhere, isBlamed, isHealthy, listen, nftRule, planted } from "./traces.ts";

Deno.test("a trace to a service tries its replicas and its virtual IP", (t) =>
  withHosts(2, async (_lab, hosts) => {
    const [one, two] = hosts;
    await addPrograms(one);
    await Cluster.form(hosts);
    const change = (words: string) => applyEverywhere(hosts, words);
    await one.must("network", "create", "shop", "--ipv6");
    await one.must("netns", "add", "web", "shop", "--name", "web");
    const near = await one.addWorkload("api1", ["shop"], { name: "api1", aliases: ["api"] });
    const far = await two.addWorkload("api2", ["shop"], { name: "api2", aliases: ["api"] });
    await Promise.all([near, far].flatMap((on) => [listen(on, 80, "::"), listen(on, 81)]));
    await waitFor("the replicas to reach each other", () => near.reaches(far.ip));
    await change("service add shop api --port 80 --port 80/udp --ip 10.64.0.200");
    await change("service add shop empty --port 80");
    const virtual = /ok address: the virtual IP of api at 10\.64\.0\.200: reached/;

    await t.step("healthy: by name, by address, by tasks, and from a replica", async () => {
      for (const port of ["80", "80/udp"]) {
        await isHealthy(
          one,
          `web api ${port}`,
          /ok lookup: .* returns 10\.64\.0\.200/,
          virtual,
          /6 of 6 addresses/,
        );
      }
      await isHealthy(one, "web 10.64.0.200 80", virtual, /3 of 3 addresses/);
      await isHealthy(one, "web tasks.api 80", /ok lookup/, /4 of 4 addresses/);
      await far.sh("ip link set lo up");
      await isHealthy(two, "api2 10.64.0.200 80", virtual);
    });
    await t.step("a port that the service lacks, and a service without replicas", async () => {
      await isBlamed(one, "web api 81", "listener", /the service has no port 81\/tcp/);
      await isBlamed(
        one,
        "web empty 80",
        "listener",
        /no replica is ready/,
        /agent service ls shop/,
      );
    });
    await t.step(
      "traces hold up no drain, and a replica that fails counts unless it is drained",
      async () => {
        await one.must("service", "drain", "api2.shop");
        await planted(far, nftRule("input", "tcp dport 80 drop"), async () => {
          await isHealthy(one, "web api 80", virtual, /not tried: api2, .*drained/);
          await one.must("service", "drain", "api2.shop", "--undo");
          await isBlamed(one, "web api 80", "workload-firewall", /bad api2: dropped/);
        });
      },
    );
    await t.step("the rule that is offered names the service", async () => {
      await change("network update shop --default deny");
      const command = await isBlamed(one, "web api 80", "rule", /--from web --to api --port/);
      await change(command.replace("agent ", ""));
      await isHealthy(one, "web api 80", virtual);
    });
  }));
