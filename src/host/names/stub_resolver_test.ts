import assert from "node:assert/strict";
import { present } from "../../base/mod.ts";
import { systemRandom } from "../../lib/sys/mod.ts";
import { NOERROR, NXDOMAIN, REFUSED, TYPE_A } from "./server/constants.ts";
import { readQuery, writeAnswer, writeFailure } from "./server/message.ts";
import { resolveName, type ResolverFiles } from "./stub_resolver.ts";

/** 10.0.0.1 knows `db.shop`, 10.0.0.2 knows nothing, 10.0.0.3 refuses, and 10.0.0.4 is silent. */
async function resolved(name: string, files: Partial<ResolverFiles>): Promise<string> {
  const asked: string[] = [];
  const found = await resolveName(name, {
    hosts: "",
    nsswitch: "",
    resolvConf: "nameserver 10.0.0.1",
    ...files,
  }, {
    random: systemRandom,
    ask: (server, bytes) => {
      const [query, number] = [present(readQuery(bytes), "A query"), `${server}`.at(-1)];
      if (query.type === TYPE_A) asked.push(`${query.name}@${number}`);
      if (number === "4") return Promise.resolve("silent");
      const records = query.type === TYPE_A
        ? [{ type: TYPE_A, data: Uint8Array.of(10, 64, 0, 3) }]
        : [];
      return Promise.resolve(
        number === "1" && query.name === "db.shop"
          ? writeAnswer(query, "udp", NOERROR, records)
          : writeFailure(query, number === "3" ? REFUSED : NXDOMAIN),
      );
    },
  });
  return [...asked, found.by, ..."addresses" in found ? found.addresses : []].join(" ");
}

Deno.test("a name is resolved in the order of nsswitch.conf, the search list and the servers", async () => {
  const conf = (servers: number[], more = "") => ({
    resolvConf: servers.map((one) => `nameserver 10.0.0.${one}\n`).join("") + more,
  });
  const hosts = "10.1.1.1 other # db.shop\nsecret db.shop\n10.2.2.2\tx DB.shop";
  const cases: readonly [string, Partial<ResolverFiles>, string][] = [
    ["db.shop", { hosts }, "hosts 10.2.2.2"],
    ["db.shop", { hosts, nsswitch: "hosts: dns files" }, "db.shop@1 dns 10.64.0.3"],
    ["db.shop", { nsswitch: "hosts: files" }, "nsswitch"],
    ["db", { resolvConf: null }, "host"],
    ["db", conf([1], "search corp shop"), "db.corp@1 db.shop@1 dns 10.64.0.3"],
    ["db.", conf([1], "search shop"), "db@1 dns"],
    [
      "db.shop",
      conf([1], "search corp\noptions ndots:5"),
      "db.shop.corp@1 db.shop@1 dns 10.64.0.3",
    ],
    ["db.shop", conf([2, 1]), "db.shop@2 dns"],
    ["db.shop", conf([3, 4, 1]), "db.shop@3 db.shop@4 db.shop@1 dns 10.64.0.3"],
    ["db.shop", conf([3, 3, 3, 1]), "db.shop@3 db.shop@3 db.shop@3 dns"],
  ];
  for (const [name, files, wanted] of cases) assert.equal(await resolved(name, files), wanted);
});
