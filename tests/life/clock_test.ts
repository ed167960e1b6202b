// needs: root vxlan
import assert from "node:assert/strict";
import type { HostStatus } from "../../src/model/mod.ts";
import type { NodeView, TokenView } from "../../src/protocol/schema/mod.ts";
import { Cluster, type ClusterHost, withCluster, withHosts } from "../lab/cluster/cluster.ts";
import { leaderOf, voters } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { restartWithClock, setClock, withClock } from "./wrong_clock.ts";

const DAY_MS = 86_400_000;
/** Longer than the longest pause between two tries to renew a certificate. */
const HEALING_MS = 120_000;

const statusOf = (host: ClusterHost) => host.socket.get<HostStatus>("/v1/self");
const isNear = (date: string, ms: number) => Math.abs(Date.parse(date) - ms) < 600_000;
const daysLeft = ({ certificateNotAfter }: HostStatus) =>
  (Date.parse(certificateNotAfter) - Date.now()) / DAY_MS;

/** Waits until each host has contact and a certificate of the present, and a write of it gets the present date. */
async function healed(hosts: readonly ClusterHost[], daysAhead = 0): Promise<void> {
  for (const host of hosts) {
    await waitFor(`${host.name} to heal`, async () => {
      const status = await statusOf(host);
      const left = daysLeft(status) - daysAhead;
      assert(status.connected && status.ready && left > 0 && left < 91, JSON.stringify(status));
      const { createdAt } = await host.socket.post<{ createdAt: string }>(
        "/v1/networks/shop/endpoints",
        {},
      );
      return status.clockAheadMs === undefined &&
        isNear(createdAt, Date.now() + daysAhead * DAY_MS);
    }, HEALING_MS);
  }
}

Deno.test("the only manager and its worker", (t) =>
  withHosts(3, async (_lab, [one, two, late]) => {
    assert(one !== undefined && two !== undefined && late !== undefined);
    const { hosts } = await Cluster.form([one, two]);
    await one.createNetwork("shop");
    const [a, b] = [await one.addWorkload("a", ["shop"]), await two.addWorkload("b", ["shop"])];
    const before = await one.createToken();
    const keyed = () =>
      one.socket.request("POST", "/v1/networks", { name: "once" }, { "idempotency-key": "once" });
    const first = await keyed();
    for (const offset of ["+2h", "-2h", "+100d", "+3600d", "+30y", "+110y", "-56y"]) {
      await t.step(`the manager starts at ${offset}, and heals when its clock is set`, async () => {
        await restartWithClock([one], offset);
        const during = await waitFor("a write", () => one.createToken());
        assert(!isNear(during.createdAt, Date.now()));
        if (offset.endsWith("d")) {
          await waitFor(
            "a certificate of the future",
            async () => daysLeft(await statusOf(one)) > 100,
          );
        }
        assert(await a.reaches(b.ip));
        setClock(one, "+0");
        await healed(hosts);
        const { expiresAt } = await one.socket.get<TokenView>(`/v1/tokens/${during.id}`);
        if (offset.startsWith("+")) assert(isNear(expiresAt, Date.now() + DAY_MS), expiresAt);
      });
    }
    await t.step("an answer and a token of before are good, and a short token ends", async () => {
      assert.deepEqual((await keyed()).body, first.body);
      const short = await one.createToken({ lifetimeMs: 1000 });
      await waitFor("the token's end", () => Date.now() > Date.parse(short.expiresAt));
      assert.match(
        (await late.agent("join", one.address, "--token", short.token)).stderr,
        /expired/,
      );
      await late.must("join", one.address, "--token", before.token);
      await late.must("leave");
    });
    await t.step("a worker's wrong clock is named", async () => {
      await restartWithClock([two], "+3h");
      for (const host of hosts) await says(host, /clock on host2 is 3 hours ahead/);
      setClock(two, "+30y");
      await says(two, /A manager's certificate is not valid according to the clock on host2/);
      setClock(two, "+0");
      await healed(hosts);
    });
  }));

function says(host: ClusterHost, words: RegExp): Promise<true> {
  return waitFor(`${host.name} to say ${words}`, async () => {
    assert.match((await host.agent("doctor")).stdout, words);
    return true;
  });
}

Deno.test("three managers and a worker", (t) =>
  withCluster(4, async ({ hosts, manager }) => {
    const managers = hosts.slice(0, 3);
    await manager.createNetwork("shop");
    await voters(managers, 3);
    await restartWithClock(hosts, "+0");
    await healed(hosts);
    for (const offset of ["+3h", "+80d", "+2y", "-56y"]) {
      await t.step(
        `a leader at ${offset} is replaced, and votes again when its clock is set`,
        async () => {
          const leader = await leaderOf(managers);
          setClock(leader, offset);
          await healed([await leaderOf(managers.filter((host) => host !== leader))]);
          setClock(leader, "+0");
          await healed(hosts);
          await voters(managers, 3);
        },
      );
    }
    await t.step(
      "all start beyond the root's life, and heal when their clocks are set",
      async () => {
        await restartWithClock(hosts, "+110y");
        for (const host of hosts) {
          await waitFor("a refusal", async () => (await statusOf(host)).datesRefused);
        }
        for (const host of hosts) setClock(host, "+0");
        await healed(hosts);
      },
    );
    await t.step("all were off for a year", async () => {
      await restartWithClock(hosts, "+365d");
      await healed(hosts, 365);
    });
    await t.step("that year was an error of all clocks", async () => {
      await restartWithClock(hosts, "+0");
      await healed(hosts);
      await voters(managers, 3);
      await waitFor(
        "all to be alive",
        async () => (await manager.list<NodeView>("nodes")).every(({ alive }) => alive),
      );
    });
    await t.step("all were off for thirty years", async () => {
      await restartWithClock(hosts, "+11000d");
      await healed(hosts, 11_000);
    });
    await t.step("the root has expired, and the command that the status names helps", async () => {
      await restartWithClock(hosts, "+40000d");
      await says(manager, /agent\s+ca\s+rotate/);
      await (await leaderOf(managers)).must("ca", "rotate");
      await healed(hosts, 40_000);
      await voters(managers, 3);
    });
  }, { managers: 3 }));

Deno.test("a cluster is not founded in 1970, and one that was founded decades ahead heals", () =>
  withHosts(2, async (_lab, [one, two]) => {
    assert(one !== undefined && two !== undefined);
    setClock(one, "-56y");
    const { stderr } = await one.lab.output(withClock("init"));
    assert.match(stderr, /clock says 19\d\d-.*Correct the clock/);
    assert.doesNotMatch(stderr, /defect|[Ii]nternal error/);
    setClock(one, "+30y");
    await one.lab.exec(...withClock("init"));
    assert(daysLeft(await statusOf(one)) > 10_000);
    await one.createNetwork("shop");
    const { token } = await one.createToken();
    setClock(one, "+0");
    await healed([one]);
    await two.must("join", one.address, "--token", token);
    await healed([two]);
  }));
