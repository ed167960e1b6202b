import assert from "node:assert/strict";
import { Mounts } from "../../lib/layout/mod.ts";
import { hardwareMarks } from "./claims.ts";

Deno.test("only hardware with a factory address counts as a network card", () => {
  const devices = {
    eth0: { addr_assign_type: 0, address: "00:00:5e:00:53:01", device: "" },
    usb0: { addr_assign_type: 1, address: "02:00:00:00:00:02", device: "" },
    wwan0: { addr_assign_type: 0, address: "", device: "" },
    tun0: { addr_assign_type: 0, address: "" },
    host0: { addr_assign_type: 3, address: "02:00:00:00:00:03" },
    docker0: { addr_assign_type: 3, address: "02:00:00:00:00:04", bridge: "" },
    gre1: { addr_assign_type: 0, address: "c0:00:02:01" },
  };
  const directory = Deno.makeTempDirSync();
  try {
    for (const [name, files] of Object.entries(devices)) {
      Deno.mkdirSync(`${directory}/${name}`);
      for (const [file, text] of Object.entries(files)) {
        Deno.writeTextFileSync(`${directory}/${name}/${file}`, `${text}\n`);
      }
    }
    assert.deepEqual(hardwareMarks({}, directory).cards, [devices.eth0.address]);
    assert.deepEqual(hardwareMarks({}, directory).assignedAddresses, [devices.host0.address]);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});

Deno.test("a machine id that is mounted from memory is transient", () => {
  const root = "1 0 8:1 / / ro - ext4 /dev/sda1 ro\n";
  const isTransient = (table) =>
    hardwareMarks({}, "/none", new Mounts(table, (path) => ({ path, exists: true }))).isIdTransient;
  assert.equal(isTransient(root), false);
  assert(isTransient(`${root}2 1 0:25 /machine-id /etc/machine-id ro - tmpfs tmpfs rw\n`));
});
