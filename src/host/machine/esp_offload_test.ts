import assert from "node:assert/strict";
import { dirname } from "node:path";
import { EspOffload } from "./esp_offload.ts";

const LIST = "lib/modules/6.1/modules.builtin";
const SYMBOLS = "proc/kallsyms";
const SYSFS = { "sys/module/vxlan/refcnt": "0" };
const WITHOUT = { ...SYSFS, [LIST]: "kernel/net/ipv4/esp4.ko\n" };

async function withFiles<T>(
  files: Readonly<Record<string, string>>,
  use: (offload: EspOffload, root: string) => Promise<T>,
): Promise<T> {
  const root = Deno.makeTempDirSync();
  try {
    for (const [path, text] of Object.entries(files)) {
      Deno.mkdirSync(dirname(`${root}/${path}`), { recursive: true });
      Deno.writeTextFileSync(`${root}/${path}`, text);
    }
    return await use(new EspOffload("6.1", root), root);
  } finally {
    Deno.removeSync(root, { recursive: true });
  }
}

function isPresent(files: Readonly<Record<string, string>>): Promise<boolean> {
  return withFiles(files, (offload) => offload.isPresent());
}

Deno.test("ESP offload: each call sees the modules as they are now", () =>
  withFiles(WITHOUT, async (offload, root) => {
    for (const name of ["esp4_offload", "esp6_offload"]) {
      assert(!await offload.isPresent());
      Deno.mkdirSync(`${root}/sys/module/${name}`);
      assert(await offload.isPresent());
      Deno.removeSync(`${root}/sys/module/${name}`);
    }
  }));

Deno.test("ESP offload: code that is built in is found in the list of modules, or else by its symbol", async () => {
  assert(await isPresent({ ...SYSFS, [LIST]: "kernel/net/ipv6/esp6_offload.ko\nkernel/x.ko\n" }));
  assert(await isPresent({ ...SYSFS, [SYMBOLS]: "0 t esp4_gso_segment\n" }));
  assert(await isPresent({ ...SYSFS, [SYMBOLS]: "0 t esp4_gso_segment.llvm.7\n" }));
  assert(!await isPresent({ ...SYSFS, [SYMBOLS]: "0 t esp4_gso_segment\t[esp4_offload]\n" }));
});

Deno.test("ESP offload: what cannot be ruled out counts as present", async () => {
  assert(await isPresent({ [LIST]: WITHOUT[LIST] }));
  assert(await isPresent(SYSFS));
  assert(await isPresent({ ...SYSFS, [SYMBOLS]: "" }));
});
