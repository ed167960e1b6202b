// needs: root
import assert from "node:assert/strict";
import { pause } from "../../base/mod.ts";
import { realClock } from "../../base/testing/clock.ts";
import { createKeyAndCsr } from "../../lib/ca/mod.ts";
import { commit, factsOf } from "../../manager/cluster/testing/plane.ts";
import { OWN_LEVEL, siteOf, UNTRIED } from "../../protocol/mod.ts";
import { contradictionOf, type JoinClusterOptions } from "../mod.ts";
import { Candidate } from "../testing/candidate.ts";
import { JoinableManager } from "../testing/cluster.ts";

const ABLE = { featureLevel: OWN_LEVEL, encryption: "ok" };

/** A manager, and hosts that join it. */
class Scene implements AsyncDisposable {
  readonly manager: JoinableManager;
  /** Whether probes reach the hosts that join. */
  probe: "arrives" | "is lost" = "arrives";
  /** The bodies of all requests to join. */
  readonly requests: object[] = [];
  readonly #hosts: Candidate[] = [];

  private constructor(manager: JoinableManager) {
    this.manager = manager;
    manager.intercept = async (request, _principal, next) => {
      if (request.url.endsWith("/v1/join")) this.requests.push(await request.clone().json());
      if (!request.url.endsWith("/v1/ca") || this.probe === "arrives") return await next();
      // The host then waits at a different port.
      const answer = await (await next()).json();
      return Response.json({ ...answer, plainVxlanPort: answer.plainVxlanPort - 1 });
    };
  }

  static async start(featureLevel = OWN_LEVEL): Promise<Scene> {
    return new Scene(await JoinableManager.start({ facts: { ...ABLE, featureLevel } }));
  }

  /** The site of each member. */
  get sites(): Record<string, string> {
    const nodes = [...this.manager.plane.state.nodes.values()];
    return Object.fromEntries(nodes.map((node) => [node.facts.hostname, siteOf(node)]));
  }

  async join(hostname: string, more: Partial<JoinClusterOptions> = {}, host = this.#add()) {
    const { text } = await this.manager.cluster.token();
    const addresses = { controlAddress: `${host.address}:7443`, vtepAddress: host.address };
    const facts = factsOf(hostname, { featureLevel: OWN_LEVEL, ...addresses });
    const record = await host.join(this.manager.address, text, realClock, { facts, ...more });
    return { record, said: host.steps.join("\n") };
  }

  /** Asserts that a join is refused, and changes nothing on either side. */
  async refuses(words: RegExp, more: Partial<JoinClusterOptions> = {}): Promise<void> {
    const [host, before] = [this.#add(), this.sites];
    await host.fails(this.join("refused", more, host), "refused", words);
    assert.deepEqual(this.sites, before);
  }

  #add(): Candidate {
    const host = new Candidate();
    this.#hosts.push(host);
    return host;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const host of this.#hosts) host[Symbol.dispose]();
    await this.manager[Symbol.asyncDispose]();
  }
}

Deno.test("a host that the probe reaches joins the leader's site, and sends nothing new", async () => {
  await using scene = await Scene.start();
  await scene.join("near", { tryEncryption: () => assert.fail("IPsec is tried") });
  assert.deepEqual(scene.sites, { first: "default", near: "default" });
  assert.deepEqual(scene.requests.map((body) => Object.keys(body).sort()), [
    ["csr", "facts", "nowMs", "probe", "secret", "v"],
  ]);
});

Deno.test("a host that the probe misses gets a site with a free name, and says why", async () => {
  await using scene = await Scene.start();
  scene.probe = "is lost";
  const [{ said }] = await Promise.all(
    ["Box_1.example.com", "box-1", "default"].map((name) => scene.join(name)),
  );
  assert.deepEqual(Object.values(scene.sites).sort(), ["box-1", "box-1-2", "default", "default-2"]);
  assert.match(said, /site of its own, box-1.* cannot reach 127\..* by UDP on port/);
});

Deno.test("a host without IPsec gets no second site", async () => {
  await using scene = await Scene.start();
  const tryEncryption = () => Promise.resolve("no esp4");
  await scene.refuses(/always encrypted.* no esp4/, { tryEncryption, place: { site: "shop" } });
  scene.probe = "is lost";
  await scene.refuses(/cannot reach .* would need IPsec.* no esp4/, { tryEncryption });
});

Deno.test("a second site waits until a new leader has tried its IPsec", async () => {
  await using scene = await Scene.start();
  const { plane, cluster } = scene.manager;
  const [first] = plane.state.nodes.values();
  assert(first !== undefined);
  const describe = (encryption: string) =>
    commit(plane, cluster.manager, {
      kind: "node.describe",
      body: { id: first.id, facts: { ...first.facts, encryption } },
    });
  await describe(UNTRIED);
  const joining = scene.join("early", { place: { site: "shop" } });
  let hasEnded = false;
  void Promise.allSettled([joining]).then(() => hasEnded = true);
  while (scene.requests.length < 2 && !hasEnded) await pause(realClock, 10);
  await describe("ok");
  assert.equal((await joining).record.site, "shop");
});

Deno.test("a cluster below the level of sites is sent no place", async () => {
  await using scene = await Scene.start(4);
  await scene.refuses(/needs format level 5, but the cluster is at level 4/, {
    place: { site: "a" },
  });
  scene.probe = "is lost";
  await scene.refuses(/cannot reach .* would need format level 5/);
  assert.deepEqual(scene.requests.map((body) => "site" in body || "newSite" in body), [false]);
});

Deno.test("a host comes into a site only if one of its members reaches it", async () => {
  await using scene = await Scene.start();
  const { plane, cluster } = scene.manager;
  const member = await scene.manager.join("office1", { facts: ABLE });
  const body = { id: member.agent.record.nodeId, site: "office" };
  await commit(plane, cluster.manager, { kind: "node.update", body });
  await scene.join("office2", { place: { site: "office" } });
  assert.equal(scene.sites.office2, "office");
  scene.probe = "is lost";
  await Promise.all([
    scene.refuses(/office1 of the site office cannot reach 127\./, { place: { site: "office" } }),
    scene.refuses(/manager first cannot reach 127\./, { place: { site: "default" } }),
  ]);
});

Deno.test("a misspelt site is refused unless it is called new, and a series is not", async () => {
  await using scene = await Scene.start();
  await scene.join("a", { place: { site: "shop1" } });
  await scene.join("b", { place: { site: "shop2" } });
  await scene.refuses(/no site defualt. Did you mean default\?/, { place: { site: "defualt" } });
  await scene.refuses(/shop1 already exists/, { place: { site: "shop1", newSite: true } });
  await scene.join("c", { place: { site: "defualt", newSite: true } });
  assert.deepEqual(scene.sites, { first: "default", a: "shop1", b: "shop2", c: "defualt" });
});

Deno.test("a host that has lost the answer keeps its new site", async () => {
  await using scene = await Scene.start();
  const { text: token } = await scene.manager.cluster.token();
  const place = { site: "shop", newSite: true, publicAddresses: ["shop.example.com:7443"] };
  const same = { token, key: createKeyAndCsr(), place };
  const first = await scene.join("a", same);
  const { record } = await scene.join("a", same);
  assert.deepEqual([record.nodeId, record.site], [first.record.nodeId, "shop"]);
  const repeated = (more: object) =>
    contradictionOf(record, { founds: false, addresses: {}, ...more });
  assert.deepEqual([repeated({}), repeated(place)], [null, null]);
  assert.match(repeated({ site: "office" }) ?? "", /its site is shop, not office/);
  assert.match(
    repeated({ publicAddresses: ["192.0.2.9:7443"] }) ?? "",
    /192\.0\.2\.9.*node update/,
  );
});

Deno.test("a host with both families that comes by the wrong one is refused", async () => {
  await using scene = await Scene.start();
  const facts = factsOf("both", { ...ABLE, controlAddress: "[::1]:7443", vtepAddress: "::1" });
  await scene.refuses(/over IPv4.*--new-site/, { facts, hasWayOut: () => Promise.resolve(true) });
});
