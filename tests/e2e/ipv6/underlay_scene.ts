/**
 * One site whose hosts carry their networks over IPv6.
 *
 * @module
 */
import assert from "node:assert/strict";
import { withHosts } from "../../lab/cluster/cluster.ts";
import {
  ask,
  assertCarriesLarge,
  dropIcmpErrors,
  echo,
  echoAt,
  serve,
} from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { EchoClient } from "../../lab/traffic/echo_client.ts";
import { MARKER } from "../../lab/traffic/frames.ts";

/** Shows that a client reaches a workload on a host with only IPv6, by the port of a host that has IPv4, too. */
export function leadsOverIpv6({ encrypted }: { readonly encrypted: boolean }): Promise<void> {
  return withHosts(3, async (_lab, [entry, target, client]) => {
    assert(entry !== undefined && target !== undefined && client !== undefined);
    await entry.sh("ip address add 2001:db8::1/64 dev eth0 nodad");
    await target.sh(
      "ip -4 address flush dev eth0; ip -4 route flush dev eth0; ip address add 2001:db8::2/64 dev eth0 nodad",
    );
    await dropIcmpErrors(client);
    await entry.must("init", "--advertise", "2001:db8::1");
    await target.must("join", "2001:db8::1", "--token", (await entry.createToken()).token);
    await entry.createNetwork("shop", { encrypted });
    const web = await target.addWorkload("web", ["shop"], {
      publish: [{ mode: "ingress", hostPort: 8080, port: 80 }, ...echoAt(7000)],
    });
    await Promise.all([serve(web), echo(web)]);

    const wire = await Capture.start({
      host: target.lab,
      device: "eth0",
      filter: "not tcp and not arp",
    });
    using flow = new EchoClient(client.lab.netns, entry.address, 7000);
    await waitFor("an echo", () => flow.ask(1_000));
    const said = await waitFor("an answer", () => ask(client, entry.address, 8080));
    assert.equal(said, `web sees ${client.address}`);
    await assertCarriesLarge(client, entry.address, 7000);
    await wire.end();
    assert.equal(await wire.contains(MARKER), !encrypted);
    const carried = encrypted ? "ip6 proto 50" : "ip6 and udp port 19999";
    for (const from of ["2001:db8::1", "2001:db8::2"]) {
      assert.notDeepEqual(await wire.packets(`${carried} and src ${from}`), []);
    }
    assert.deepEqual(await wire.packets("ip or ip6[6] = 44"), [], "no IPv4, and no fragment");
    for (const host of [entry, target]) {
      await waitFor(
        `${host.name} to have nothing to do`,
        async () => (await host.plan()).length === 0,
      );
    }
  });
}
