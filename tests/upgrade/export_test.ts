// needs: root vxlan nft by-name
// uses: 34d4bf0b d7d01ab6
/** Exports pass between clusters and commands of different releases. */
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { releasedProgram } from "./rolling.ts";

for (const release of ["34d4bf0b", "d7d01ab6"]) {
  Deno.test(`an export applies to a cluster of ${release}, and its command reads its own export`, async () => {
    const old = await releasedProgram(release);
    await withHosts(2, async (_, [staging, production]) => {
      await staging.sh(`set -e
        ${AGENT} init
        ${AGENT} network create shop --egress deny
        ${AGENT} rule add shop --from web --to db --port 5432
        ${AGENT} service add shop db --port 5432
        ${AGENT} record add shop '*.corp.example' --to 192.168.7.20
        ${old} export | ${old} apply - --check`);
      Deno.writeTextFileSync(
        production.lab.path("/run/shop.yaml"),
        await staging.sh(`${AGENT} export`),
      );
      await production.sh(`set -e
        ${old} init
        ${AGENT} apply /run/shop.yaml
        ${AGENT} apply /run/shop.yaml --check
        ${AGENT} export | ${old} apply - --check`);
      assert.equal(await production.sh(`${old} export`), await staging.sh(`${old} export`));
    });
  });
}
