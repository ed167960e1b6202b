// needs: root vxlan nft rules
import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { attachHost } from "../host_interface/scene.ts";
import { assertNoPlans, type Shop, UDP, withShop } from "./closed_shop.ts";

Deno.test(
  "rules",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withShop({ ipv6: true }, async (shop) => {
      await shop.change("rule add shop --from web --to db --port 5432");
      await shop.change("rule add shop --from web --to db --port 5353/udp");
      const steps: readonly [string, (shop: Shop) => Promise<void>][] = [
        ["in both families, only what a rule allows arrives", allowsOnlyRules],
        ["names, checks and published ports work in a closed network", keepsServices],
        ["neither the gateway nor the bridge's address leads round the rules", hasNoDetour],
        ["a host's interface has only the rights of its own rules", judgesHosts],
        ["taking a rule away ends its connections, and no others", endsConnections],
        ["a network that is opened again has no table", opens],
      ];
      for (const [name, test] of steps) await t.step(name, () => test(shop));
    }),
);

async function allowsOnlyRules(shop: Shop): Promise<void> {
  const { two, web, job, db, cache, talks, addresses } = shop;
  const filter = "tcp or udp";
  const atDb = await Capture.start({
    host: two.lab,
    netns: "db",
    device: "eth0",
    direction: "in",
    filter,
  });
  const stop = [
    ...addresses(db.ip).flatMap((ip) => [
      talks.open(web, db, ip, 22),
      talks.open(web, db, ip, 22, { ...UDP, bytes: 4000 }),
      talks.open(job, db, ip, 5432),
      talks.open(cache, db, ip, 5432),
    ]),
    ...addresses(web.ip).flatMap((
      ip,
    ) => [talks.open(db, web, ip, 5432), talks.open(job, web, ip, 5353, UDP)]),
  ];
  const pass = addresses(db.ip).flatMap((ip) => [
    talks.open(web, db, ip, 5432),
    talks.open(web, db, ip, 5353, { ...UDP, bytes: 4000 }),
    talks.open(web, db, ip, 5353, UDP),
  ]);
  await talks.expect({ pass, stop });
  await atDb.sees(/IPv6.*\.5353: /);
  const fromWeb = addresses(web.ip).map((ip) => `src host ${ip}`).join(" or ");
  assert.deepEqual(await atDb.stop(`port 22 or not (${fromWeb})`), []);
  await assertNoPlans(shop);
}

async function keepsServices({ one, two, job, db, talks }: Shop): Promise<void> {
  const nameServer = job.ip.replace(/\d+$/, "1");
  for (const transport of ["+notcp", "+tcp"]) {
    assert.equal(await job.sh(`dig +short ${transport} @${nameServer} db.shop`), `${db.ip}\n`);
  }
  await waitFor("a check to pass", () => one.must("network", "check", "shop"));
  const client = { name: one.name, netns: one.lab.path("/proc/1/ns/net") };
  const server = { ip: db.ip, port: 80 };
  await talks.expect({ pass: [talks.open(client, db, two.address, 8080, { server })] });
}

/** `cache` and `db` are on one host, so they share the gateway and the bridge. */
async function hasNoDetour({ db, cache, talks, addresses }: Shop): Promise<void> {
  const bridges = addresses(cache.ip.replace(/\d+$/, "1"));
  for (const [place, ip] of addresses(db.ip).entries()) {
    const route = `ip -${place === 0 ? 4 : 6} route`;
    const wayOut = /via \S+ dev gw0/.exec(await cache.sh(`${route} show default`))?.[0];
    assert(place > 0 || wayOut !== undefined, "the workload has a way out");
    for (const way of [`via ${bridges[place]} dev eth0`, wayOut && `${wayOut} onlink`]) {
      if (way === undefined) continue;
      await cache.sh(`${route} add ${ip} ${way} src ${addresses(cache.ip)[place]}`);
      await talks.expect({
        stop: [talks.open(cache, db, ip, 80), talks.open(cache, db, ip, 80, UDP)],
      });
      await cache.sh(`${route} delete ${ip}`);
    }
  }
}

async function judgesHosts({ one, two, web, db, talks, addresses, change }: Shop): Promise<void> {
  const { ip: hostIp } = await attachHost(one, "shop");
  await change(`rule add shop --from host:${one.name} --to db --port 9100`);
  const host = { name: one.name, netns: one.lab.path("/proc/1/ns/net") };
  await talks.expect({
    pass: addresses(db.ip).map((ip) => talks.open(host, db, ip, 9100)),
    stop: [
      ...addresses(db.ip).flatMap((
        ip,
      ) => [talks.open(host, db, ip, 5432), talks.open(web, db, ip, 9100)]),
      talks.open(host, web, web.ip, 9100),
    ],
  });
  // In an open network, the host answers pings.
  assert.notEqual((await db.tries(`ping -c 1 -W 0.2 ${hostIp}`)).status, 0);
  await change(`rule add shop --from db --to host:${one.name} --protocol icmp`);
  await waitFor(`${two.name}'s workload to reach the host`, () => db.reaches(hostIp));
}

async function endsConnections({ web, db, talks, addresses, change }: Shop): Promise<void> {
  const tcp = addresses(db.ip).map((ip) => talks.open(web, db, ip, 5432));
  const udp = addresses(db.ip).map((ip) => talks.open(web, db, ip, 5353, UDP));
  await talks.expect({ pass: [...tcp, ...udp] });
  await change("rule rm shop --from web --to db --port 5432");
  for (const talk of tcp) talk.sayBack();
  await talks.expect({ pass: udp, stop: tcp });
  assert.deepEqual(tcp.map(({ heard }) => heard), [1, 1]);
}

async function opens(shop: Shop): Promise<void> {
  const { web, job, db, talks, addresses, change } = shop;
  await change("network update shop --default allow");
  await talks.expect({
    pass: [
      ...addresses(db.ip).map((ip) => talks.open(job, db, ip, 5432)),
      ...addresses(web.ip).map((ip) => talks.open(db, web, ip, 5432)),
    ],
  });
  await assertNoPlans(shop);
}
