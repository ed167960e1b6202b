import assert from "node:assert/strict";
import { Mounts } from "../../lib/layout/mod.ts";
import { obstacleAt } from "./replaceable.ts";

Deno.test("a rollout leaves out a program that is read-only, packaged, or reset by a reboot", () => {
  const table = [
    "1 0 0:1 / / rw - overlay overlay rw,upperdir=/run/upper",
    "2 1 0:2 / /run rw - tmpfs tmpfs rw",
    "3 1 8:1 / /usr ro - ext4 /dev/sda1 ro",
    "4 1 8:2 / /data rw - ext4 /dev/sda2 rw",
  ];
  const mounts = new Mounts(table.join("\n"), (path) => ({ path, exists: true }));
  const obstacle = (program) => obstacleAt(program, "/data/agent", mounts);
  assert.match(obstacle("/usr/bin/agent"), /read-only.*image/);
  assert.match(obstacle("/bin/agent"), /package manager/);
  assert.match(obstacle("/opt/bin/agent"), /reboot would undo/);
  assert.equal(obstacle("/data/bin/agent"), null);
});
