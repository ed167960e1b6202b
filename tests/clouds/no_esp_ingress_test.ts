// needs: root esp nft rules by-name
import assert from "node:assert/strict";
import { addReplica, addService, leadsTo } from "../lab/services/replicas.ts";
import { withInternet } from "./providers.ts";

Deno.test("without ESP, a host joins beside an ingress port and serves it, and its move back warns", () =>
  withInternet(async (internet) => {
    const cloud = await internet.provider("198.51.100.0/24");
    const rent = (number: number) =>
      cloud.server(`host${number}`, {
        address: `10.128.0.${number + 1}/32`,
        gateway: "10.128.0.1",
      });
    const [one, two, outsider] = [await rent(1), await rent(2), await rent(3)];
    await cloud.allow("meta l4proto { tcp, udp, icmp }");
    await one.must("init");
    await one.createNetwork("shop", { encrypted: true });
    const { ip: virtualIp } = await addService(one, "--port 80 --check tcp --publish 8080:80");
    const client = await one.addWorkload("client", ["shop"]);
    const { token } = await one.createToken();
    const joined = await two.agent("join", one.address, "--token", token);
    assert.match(joined.stdout + joined.stderr, /site of its own[^]*serves the cluster's ingress/);
    await addReplica(two, "web1");
    await leadsTo("web1", client, virtualIp);
    for (const { address } of [one, two]) await leadsTo("web1", outsider, address, { port: 8080 });

    const { status, stderr } = await one.agent("node", "update", "host2", "--site", "default");
    assert.equal(status, 0, stderr);
    assert.match(stderr, /blocked between host2 and host1.*stops its encrypted traffic.* on shop/);
    const { warnings } = await one.createNetwork("bank", { encrypted: true });
    assert.match(warnings.join(), /cannot connect host2/);

    const [, undo] = stderr.match(/run on a manager: agent (.*)/);
    await one.must(...undo.split(" "));
    await leadsTo("web1", client, virtualIp);
  }));
