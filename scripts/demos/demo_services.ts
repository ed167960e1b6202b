/**
 * A service under load: a rolling update, a hung replica and a pulled cable.
 *
 * @module
 */
import { ClusterHost } from "../../tests/lab/cluster/cluster.ts";
import { ServiceUnderLoad, type Tally } from "../../tests/lab/services/events.ts";
import { demonstrate } from "./demo_stage.ts";

Deno.exit(
  await demonstrate(async ({ demo, narrator, lab, hosts: machines }) => {
    const hosts = machines.map((machine) => new ClusterHost(machine));
    const agent = (line: string) => demo.must(machines[0], "agent", ...line.split(" "));
    const noneFail = (when: string, { sent, failed }: Tally) =>
      narrator.check(`${when}, ${failed} of ${sent} requests failed`, sent > 0 && failed === 0);

    narrator.chapter("A service");
    await agent("network create shop");
    await agent("service add shop web --port 80 --check http:/healthz");
    narrator.say("Each host starts a web server with the alias web.");
    const service = await ServiceUnderLoad.start(hosts);
    await agent("service ls shop");
    narrator.say(
      "A client on host2 resolves web once. It sends 10 requests a second, without retries.",
    );

    narrator.chapter("A rolling update");
    narrator.say("On each host a new replica starts. Then the old one is drained and removed.");
    noneFail(
      "during a rolling update",
      await service.rollOut((name) => agent(`service drain ${name}.shop`)),
    );

    narrator.chapter("A replica hangs");
    const { all, after, noticedMs } = await service.hang(() => agent("service ls shop"));
    narrator.say(
      `Its health check took ${
        (noticedMs / 1000).toFixed(1)
      } s to fail twice. Meanwhile, ${all.failed} requests failed.`,
    );
    noneFail("starting 1 s after the hung replica failed its health check", after);

    narrator.chapter("host3 is unplugged");
    const pulled = await service.pullCable(lab, hosts[2]);
    narrator.say(
      `Connections to host3 fail over to another replica. The slowest took ${pulled.longestMs} ms.`,
    );
    noneFail("after host3 was unplugged", pulled);
    await service.end();
  }),
);
