// needs: root all-cpus
import assert from "node:assert/strict";
import type { Browser } from "playwright-core";
import { present } from "../../src/base/mod.ts";
import { crowd, inSites, refusing } from "../../src/clients/dashboard/testing/sight.ts";
import { type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { launchBrowser, PHONE, REBOUND, shows, Tab } from "./browser.ts";
import { startDashboard } from "./dashboard.ts";
import { readRecording, type Recording, replay } from "./recording.ts";

Deno.test("the page of a recorded cluster", (t) =>
  withHosts(1, async (_lab, hosts) => {
    const host = present(hosts[0], "a host");
    assert.match((await host.agent("dashboard")).stderr, /The agent is not running/);
    let recording = readRecording("well");
    await using _agent = replay(host, () => recording);
    using dashboard = await startDashboard(host);
    const { link } = dashboard;
    await using browser = await launchBrowser();
    await t.step("a rebinding page gets nothing, even with the unused link", () =>
      rebind(browser, link));
    const tab = await Tab.open(browser, link);
    // If the API has outgrown the recording, the page says what is missing.
    await shows(tab.find("main"), /^All is well/);
    await t.step("well: hosts, traffic, networks and events have text and roles", () =>
      well(tab));
    await t.step("the session survives a reload, and is in no cookie and no address", async () => {
      await tab.page.reload();
      await shows(tab.headline, /All is well/);
      assert.deepEqual([tab.page.url(), await tab.page.context().cookies()], [
        `${link.origin}/`,
        [],
      ]);
    });
    await t.step("the keyboard pauses, searches and chooses a host", () => keyboard(tab));
    await t.step(
      "a used link and a request without the session get nothing",
      () => strangers(browser, link),
    );
    await t.step("it listens on 127.0.0.1 only, and says when its port is taken", () => port(host));
    recording = readRecording("ill");
    await t.step("ill: the page changes by itself, and faults come first", () => ill(tab));
    recording = hostile();
    await t.step("markup and very long names are shown as text", async () => {
      await shows(tab.find("region", "Needs attention"), /<img src=x>/);
      const short = tab.find("article").first().getByTitle(/host\d$/).first();
      await shows(short, /^w+…host\d$/);
      assert(present(await short.boundingBox(), "a box").height < 30, "a host's name has one line");
      await tab.assertFlawless();
    });
    recording = recordingOf(inSites(crowd(3, 1)));
    await t.step("several sites: hosts have their site, and far pairs their path", async () => {
      await shows(tab.find("region", "Between sites"), /host2 and host3 relayed by host1, 31 ms/);
      await shows(tab.find("table"), /host2 \S+ in home /);
      await tab.assertFlawless();
    });
    recording = recordingOf(refusing(crowd(3, 2)));
    await t.step("a port finds its refusal, and a search without a match says so", () =>
      refusal(tab));
    recording = recordingOf(crowd(1000, 4000));
    await t.step("1,000 hosts: a summary travels, and the field finds the rest", () =>
      many(tab));
    await t.step("when the dashboard ends, no old state stays on the page", async () => {
      await dashboard.process.kill("SIGHUP");
      await shows(tab.find("main"), /^The dashboard is not responding\..* will keep retrying\.$/);
    });
    await t.step("the link of the next dashboard works in the same tab", async () => {
      using next = await startDashboard(host);
      await shows(tab.headline, /no longer valid/);
      await tab.page.evaluate(`location.hash = "${next.link.hash}"`);
      await shows(tab.headline, /attention/);
    });
  }));

async function rebind(browser: Browser, { port, hash, origin }: URL): Promise<void> {
  // The site's own page would have no policy.
  await using page = await browser.newPage({ bypassCSP: true });
  const site = `http://${REBOUND}:${port}/`;
  assert.equal((await page.goto(site))?.status(), 421);
  const redeem = (at: string) =>
    page.evaluate(
      `fetch("${at}session", { method: "POST", headers: { authorization: "Bearer ${
        hash.slice(1)
      }" } })
      .then(({ status }) => status, () => "blocked")`,
    );
  assert.equal(await redeem(site), 421);
  assert.equal(await redeem(`${origin}/`), "blocked");
}

async function well(tab: Tab): Promise<void> {
  await shows(
    tab.find("main"),
    /^All is well\. 5 of 5 hosts are reachable\. 8 endpoints on 3 networks\./,
  );
  await shows(tab.page.locator("[aria-live]"), /^All is well\.$/);
  const talks = tab.find("region", "Who talks to whom");
  await shows(talks.getByRole("listitem").first(), /^host2 and host3 on shop \d+ kB\/s$/);
  await shows(
    talks.getByRole("listitem").filter({ hasText: "metrics" }),
    /^host1.* and host4 on metrics [\d.]+ kB\/s$/,
  );
  assert.equal(await talks.getByRole("img").locator("path.rate").count(), 4);
  await shows(
    tab.find("row").last(),
    /^host5 192\.0\.2\.5 in office Healthy worker ledger \S+ 90 days left$/,
  );
  await shows(tab.find("table"), /host4 \S+ in default Healthy worker rack=b db /);
  const shop = tab.find("article", "shop");
  await shows(
    shop,
    /· encrypted · denies egress web 10\.64\.0\.2 host2 publishes 80\/tcp as 8080 on its host .* also called postgres/,
  );
  await shows(shop, /Allowed from api to outside:bank\.example\.com port 443\/tcp 0 connections/);
  await shows(shop, /Service postgres at 10\.64\.0\.254: 1 of 1 replica ready/);
  await shows(shop, /Key 2, .* is on all its hosts Checked .*: (\d) of \1 directions passed$/);
  await shows(tab.find("region", "Between sites"), /host3 and host5 direct/);
  await shows(tab.find("article", "payments"), /192\.168\.7\.0\/24.* api .*ledger/);
  await shows(tab.find("region", "Recent events"), /rekeyed network shop.* set service postgres/);
  await tab.assertFlawless();
}

async function keyboard(tab: Tab): Promise<void> {
  const press = async (...keys: readonly string[]) => {
    for (const key of keys) await tab.page.keyboard.press(key);
  };
  await press("Tab", "Enter");
  await shows(tab.find("banner"), /Paused Resume$/);
  await press("Enter", "Tab", ..."postgres");
  await shows(tab.find("status"), /^Found 1 host and 1 network\.$/);
  await press("Tab", "Enter");
  await shows(tab.find("status"), /^Found 1 host and 2 networks\.$/);
  await shows(tab.page.locator(":focus"), /^host4$/);
  await press("Shift+Tab", "Escape");
  await shows(tab.find("table"), /host1 .* host5 /);
}

async function strangers(browser: Browser, link: URL): Promise<void> {
  await using second = await Tab.open(browser, link);
  await shows(second.find("main"), /^This link is no longer valid\..* to get a new one\.$/);
  const answer = await second.page.evaluate(`fetch("/summary").then((answer) => answer.text())`);
  assert.equal(answer, "No session.");
  await assert.rejects(
    second.page.addScriptTag({ content: "0" }),
    /Trusted|Content Security Policy/,
  );
}

async function port(host: ClusterHost): Promise<void> {
  assert.equal(await host.sh("ss -Hltn | awk '{ print $4 }'"), "127.0.0.1:7480\n");
  assert.match((await host.agent("dashboard")).stderr, /Port 7480 is in use.* --port/);
}

async function ill(tab: Tab): Promise<void> {
  await shows(tab.headline, /^4 problems need attention\.$/);
  const notices = tab.find("region", "Needs attention");
  await shows(notices, /Fault: host5 is unreachable .* ssh host5 /);
  await shows(
    notices,
    /from host1 to host4 on the network metrics Packets leave .* the firewall of host4/,
  );
  await shows(notices, /host3 has no path to host5 .* through host5, which is unreachable/);
  await shows(
    tab.find("table"),
    /host4 \S+ in default Packets are being lost .* host5 \S+ in office Unreachable .* host2 \S+ in default Healthy/,
  );
  await shows(
    tab.find("article").first(),
    /^metrics .* host1 to host4: packets lost \(firewall\)$/,
  );
  await tab.assertFlawless();
}

async function refusal(tab: Tab): Promise<void> {
  await tab.search.fill("5432");
  await shows(tab.find("status"), /^Found 3 hosts and 1 network\.$/);
  const commands = tab.find("list", "Refused").locator("code");
  await shows(commands.last(), /^agent trace web1\.net1 db1 5432$/);
  const command = commands.first();
  await shows(command, /^agent rule add net1 --from web1 --to db1 --port 5432\/tcp$/);
  await tab.page.setViewportSize(PHONE);
  const lines = await command.locator("span").evaluateAll((options) =>
    options.map((option) => option.getClientRects().length)
  );
  assert.deepEqual(lines, [1, 1, 1], "no option is broken");
  await tab.assertFlawless();
  await tab.search.fill("zzz");
  for (const name of ["Who talks to whom", "Hosts", "Networks"]) {
    await shows(tab.find("region", name), /Nothing here matches the search\.$/);
  }
  await tab.search.fill("");
}

async function many(tab: Tab): Promise<void> {
  await shows(
    tab.find("main"),
    /999 of 1,000 hosts are reachable\. 12,000 endpoints on 4,000 networks\./,
  );
  await shows(tab.find("region", "Hosts"), /Certificate host777 .* 988 more\./);
  const { length } = await (await tab.page.waitForResponse(/summary/)).body();
  assert(length < 20_000, `${length} bytes`);
  await tab.assertFlawless();
  await tab.search.fill("postgres3640");
  await shows(tab.find("article"), /^net3640 .* db3640 \S+ host642 /);
}

function hostile(): Recording {
  const text = JSON.stringify(readRecording("ill"))
    .replaceAll('"lastError":null', '"lastError":"<img src=x>"')
    .replace(/\b(host\d|shop|web)\b/g, (name) => name.padStart(63, "w"));
  return JSON.parse(text);
}

function recordingOf(
  { nowMs, nodes, networks, managers, details }: ReturnType<typeof crowd>,
): Recording {
  const { traffic, paths, rules = [], ...rest } = details;
  const lists = Object.entries({ nodes, networks, ...rest })
    .map(([path, items]) => [path, { items, next: null }]);
  const answers = {
    ...readRecording("well").answers,
    managers,
    traffic,
    paths,
    ...Object.fromEntries(lists),
    ...Object.fromEntries(rules.flatMap(({ rules, counts }) => [
      [`networks/${counts.networkId}/rules`, rules],
      [`networks/${counts.networkId}/rules/counts`, counts],
    ])),
  };
  return { atMs: nowMs, answers };
}
