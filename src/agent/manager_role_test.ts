// needs: root
import assert from "node:assert/strict";
import { StateFiles } from "../host/files/mod.ts";
import { JoinableManager } from "../host/testing/cluster.ts";
import { LockableFiles } from "../lib/autolock/mod.ts";
import { systemRandom } from "../lib/sys/mod.ts";
import { keepingLogger } from "../manager/cluster/testing/plane.ts";
import { ManagerRole } from "./manager_role.ts";

Deno.test("a manager that did not start at an address is tried again there", async () => {
  await using cluster = await JoinableManager.start();
  const { directory } = cluster.own();
  const role = new ManagerRole({
    files: new LockableFiles(new StateFiles(directory), systemRandom),
    directory: `${directory}/no-store`,
    logger: keepingLogger([]),
    address: null,
    onStranger: () => {},
    stop: () => {},
  });
  await assert.rejects(role.setAddress(cluster.address), { name: "DataLostError" });
  await assert.rejects(
    role.setAddress(cluster.address),
    { name: "DataLostError" },
    "the second try has done nothing",
  );
  await role.close();
});
