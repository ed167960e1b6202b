import assert from "node:assert/strict";
import { dirname } from "node:path";
import { findModuleBlocks } from "./module_blocks.ts";

function blocksWith(files) {
  const root = Deno.makeTempDirSync();
  try {
    for (const [path, text] of Object.entries(files)) {
      Deno.mkdirSync(dirname(root + path), { recursive: true });
      Deno.writeTextFileSync(root + path, text);
    }
    return findModuleBlocks(["esp4", "ghash-generic"], root).map(({ module, source }) =>
      `${module} by ${source}`
    );
  } finally {
    Deno.removeSync(root, { recursive: true });
  }
}

const FILE = "/etc/modprobe.d/dirtyfrag.conf";

Deno.test("each usual way to block a module is found, with its file", () => {
  for (
    const text of [
      "install esp4 /bin/false\ninstall esp6 /bin/false\ninstall rxrpc /bin/false\n",
      "  install\tesp4   /usr/bin/true",
      "# CVE\r\nblacklist esp4\r\n",
      "install \\\n esp4 /bin/false",
      "alias esp4 off",
    ]
  ) assert.deepEqual(blocksWith({ [FILE]: text }), [`esp4 by ${FILE}`], text);
  assert.deepEqual(blocksWith({ "/usr/lib/modprobe.d/a.conf": "blacklist ghash_generic" }), [
    "ghash-generic by /usr/lib/modprobe.d/a.conf",
  ]);
  for (const parameter of ["module_blacklist=rxrpc,esp4", "modprobe.blacklist=esp4"]) {
    assert.deepEqual(blocksWith({ "/proc/cmdline": `ro ${parameter}\n` }), [
      "esp4 by the kernel command line",
    ]);
  }
});

Deno.test("configuration that does not keep a module from working is not a block", () => {
  const block = "install esp4 /bin/false";
  for (
    const files of [
      {},
      { [FILE]: `# ${block}\ninstall esp4_offload /bin/false\noptions esp4 x=1` },
      { [FILE]: "install esp4 /sbin/modprobe --ignore-install esp4" },
      { [`${FILE}.disabled`]: block },
      { [FILE]: "", "/lib/modprobe.d/dirtyfrag.conf": block },
      { [FILE]: block, "/sys/module/esp4/refcnt": "0" },
      { [`${FILE}/inside`]: block },
    ]
  ) assert.deepEqual(blocksWith(files), [], JSON.stringify(files));
});
