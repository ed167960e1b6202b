// needs: root vxlan
import assert from "node:assert/strict";
import { encodeBase64url } from "../../src/base/mod.ts";
import { systemRandom } from "../../src/lib/sys/mod.ts";
import { factsOf } from "../../src/manager/api/testing/control.ts";
import type { NodeFacts, NodeReport } from "../../src/model/mod.ts";
import type { NodeView } from "../../src/protocol/schema/mod.ts";
import { Cluster, type ClusterHost, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";

/** Root on `host3`, with its agent stopped and its certificate in hand. */
class Liar {
  readonly #host: ClusterHost;
  #number = 2 * Date.now();

  constructor(host: ClusterHost) {
    this.#host = host;
  }

  post(path: string, body: object, ...options: readonly string[]): Promise<string> {
    const curl = ["curl", "-sSk", "--cert", `${STATE_DIR}/tls/identity.pem`, ...options];
    return this.#host.lab.exec(
      ...curl,
      "--json",
      JSON.stringify(body),
      `https://192.0.2.1:7443${path}`,
    );
  }

  async report(facts: Partial<NodeFacts>, more: Partial<NodeReport> = {}): Promise<void> {
    const nothing = {
      received: null,
      applied: null,
      lastError: null,
      bootKey: null,
      epochs: null,
      ipsec: null,
    };
    const report = { v: 1, ...nothing, attached: [], gone: [], number: this.#number++, ...more };
    const answer = await this.post("/v1/self/report", {
      ...report,
      facts: { ...factsOf("host3", 3), ...facts },
    });
    assert.match(answer, /seenBefore/, "the leader has read the report");
  }
}

const LIES: Readonly<Record<string, Partial<NodeFacts>>> = {
  "an address of the other family": { vtepAddress: "2001:db8::3" },
  "the address of a different member": { vtepAddress: "192.0.2.2" },
  "the number of the main routing table as its address": { vtepAddress: "0.0.0.254" },
  "a route over the whole pool": { hostRoutes: ["10.64.0.0/11"] },
  "the smallest MTU": { underlayMtuBytes: 576 },
};

Deno.test("a worker that lies harms only itself", (t) =>
  withHosts(4, async (_lab, hosts) => {
    const [manager, honest, taken, joiner] = hosts;
    assert.ok(manager && honest && taken && joiner);
    await honest.sh(
      "for route in 10.0.0.0/8 0.0.0.0/1 128.0.0.0/1; do ip route add $route dev eth0; done",
    );
    await Cluster.form([manager, honest, taken]);
    await manager.createNetwork("red");
    const far = await manager.addWorkload("far", ["red"]);
    await taken.addWorkload("own", ["red"]);
    await taken.killAgent();
    const liar = new Liar(taken);
    for (const [number, [lie, facts]] of Object.entries(LIES).entries()) {
      await t.step(`it reports ${lie}`, async () => {
        await liar.report(facts, {
          gone: far.attachment.interfaces.map(({ endpointId }) => endpointId),
        });
        assert.equal(
          (await manager.socket.get<NodeView>("/v1/nodes/host3")).vtepAddress,
          taken.address,
        );
        await manager.createNetwork(`new${number}`);
        const near = await honest.addWorkload(`near${number}`, ["red"]);
        assert.match(await near.sh("ip link show eth0"), / mtu 1450 /);
        assert.ok(await near.reaches(far.ip));
      });
    }
    await t.step(
      "it forges no row, and gives no advice in the log",
      () => forgesText(liar, manager),
    );
    await t.step("it cannot take all addresses of a network", async () => {
      await manager.createNetwork("small", { subnet: "10.90.0.0/28" });
      const endpoints = Array(13).fill({ network: "small" });
      assert.match(await liar.post("/v1/endpoints", { endpoints }), /quota-exceeded/);
    });
    await t.step("the host whose name it has taken joins, but not by IPv6", async () => {
      await liar.report({ hostname: joiner.name });
      await manager.sh("ip address add 2001:db8::1/64 dev eth0 nodad");
      await joiner.sh("ip address add 2001:db8::4/64 dev eth0 nodad");
      const { token } = await manager.createToken();
      const { stderr } = await joiner.agent("join", "2001:db8::1", "--token", token);
      assert.match(stderr, /over IPv4, and 2001:db8::4 is an IPv6 address/);
      await joiner.must("join", manager.address, "--token", token);
    });
    await t.step("it cannot change its facts and keys without end", () => flaps(liar, manager));
  }));

async function forgesText(liar: Liar, manager: ClusterHost): Promise<void> {
  const text = "0.1.0\nh9  manager  yes\u202e";
  const hostFaults = [{ code: "from-tomorrow", subject: text, arguments: { reason: text } }];
  const facts = { agentVersion: text, encryption: text, gateway: text };
  await liar.report(facts, { lastError: text, hostFaults });
  const table = await manager.must("node", "ls") + await manager.must("node", "inspect", "host3");
  assert.match(table, /host3 reports fault from-tomorrow/);
  assert.match(table, /0\.1\.0 h9 manager yes/);
  assert.doesNotMatch(table, /h9 {2}|\u202e/);
  await liar.post("/v1/networks/%E2%80%AE%C2%85/rotate", {});
  await liar.post("/v1/endpoints", {}, "-H", `agent-incarnation: 99.${"a".repeat(26)}`);
  assert.match(manager.log(100), /"warn","message":"host3 claims that/);
  assert.doesNotMatch(manager.log(100), /leave --force|[\u202e\u0085]/);
}

async function flaps(liar: Liar, manager: ClusterHost): Promise<void> {
  const revision = async () => (await manager.socket.get<NodeView>("/v1/nodes/host3")).revision;
  const incarnation = (await manager.ready()).incarnation?.id ?? "";
  for (let count = 0; count < 100; count++) {
    const before = await revision();
    const bootKey = {
      publicKey: encodeBase64url(systemRandom.bytes(32)),
      bootId: "boot",
      incarnation,
    };
    await liar.report({ underlayMtuBytes: 1500 + count }, { bootKey });
    if (await revision() === before) return assert.ok(count > 20, "the first changes are taken");
  }
  assert.fail("each report has changed the state");
}
