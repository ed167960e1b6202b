// needs: root esp nft rules by-name
import { waitFor } from "../../lab/cluster/wait.ts";
import { assertNoPlans, UDP, withShop } from "./closed_shop.ts";

Deno.test(
  "rules hold on an encrypted network, in both families",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withShop({ encrypted: true, ipv6: true }, async (shop) => {
      const { web, job, db, cache, talks, addresses } = shop;
      await shop.change("rule add shop --from web --to db");
      await waitFor("the hosts to have their keys", () => web.reaches(db.ip));
      await talks.expect({
        pass: addresses(db.ip).flatMap((ip) => [
          talks.open(web, db, ip, 5432),
          talks.open(web, db, ip, 5353, { ...UDP, bytes: 4000 }),
        ]),
        stop: addresses(db.ip).flatMap((ip) =>
          [job, cache].map((from) => talks.open(from, db, ip, 5353, UDP))
        ),
      });
      await assertNoPlans(shop);
    }),
);
