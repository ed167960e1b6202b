import assert from "node:assert/strict";
import { hardwareMarks } from "./claims.ts";

Deno.test("only hardware with a factory address counts as a network card", () => {
  const devices = {
    eth0: { addr_assign_type: 0, address: "00:00:5e:00:53:01", device: "" },
    usb0: { addr_assign_type: 1, address: "02:00:00:00:00:02", device: "" },
    wwan0: { addr_assign_type: 0, address: "", device: "" },
    tun0: { addr_assign_type: 0, address: "" },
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
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});
