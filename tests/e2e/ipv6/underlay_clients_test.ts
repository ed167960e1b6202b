// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { withHosts } from "../../lab/cluster/cluster.ts";
import { ask, serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

Deno.test("where no host has IPv4, a port of every host leads an IPv6 client to a different host", () =>
  withHosts(3, async (_lab, hosts) => {
    for (const [place, host] of hosts.entries()) {
      await host.sh(`ip -4 address flush dev eth0; ip -4 route flush dev eth0
        ip address add 2001:db8::${place + 1}/64 dev eth0 nodad`);
    }
    const [entry, target, client] = hosts;
    assert(entry !== undefined && target !== undefined && client !== undefined);
    await entry.must("init");
    await target.must("join", "2001:db8::1", "--token", (await entry.createToken()).token);
    // On a network without IPv6, the entry host's agent is the client.
    const cases = [["dual", 8080, "::", "2001:db8::3"], [
      "four",
      8081,
      "0.0.0.0",
      "169.254.71.1",
    ]] as const;
    for (const [name, hostPort, listensAt, seen] of cases) {
      await entry.createNetwork(name, { ipv6: name === "dual" });
      const publish = [{ mode: "ingress", hostAddress: "::", hostPort, port: 80 } as const];
      await serve(await target.addWorkload(name, [name], { publish }), listensAt);
      for (const address of ["2001:db8::1", "2001:db8::2"]) {
        const said = await waitFor(`${name} at ${address}`, () => ask(client, address, hostPort));
        assert.equal(said, `${name} sees ${seen}`);
      }
    }
  }));
