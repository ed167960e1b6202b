// needs: root
import assert from "node:assert/strict";
import { LockableFiles } from "../autolock/mod.ts";
import { keepingLogger } from "../cluster/testing_plane.ts";
import { StateFiles } from "../machine/mod.ts";
import { JoinableManager } from "../node/testing_cluster.ts";
import { systemRandom } from "../sys/mod.ts";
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
  await assert.rejects(role.setAddress(cluster.address));
  await assert.rejects(role.setAddress(cluster.address), "the second try has done nothing");
  await role.close();
});
