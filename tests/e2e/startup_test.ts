// needs: root netns vxlan
/** What a short command loads decides how fast it starts. This checks the former, so that it needs no clock. */
import assert from "node:assert/strict";
import { RUN_DIR, STATE_DIR, withCluster } from "../lab/cluster/cluster.ts";

/** Runs before the program, and notes each module that the program loads. */
const RECORDER = `
const load = process.getBuiltinModule.bind(process);
const note = (name) => Deno.writeTextFileSync("/run/loaded", name + "\\n", { append: true });
load("node:module").registerHooks({
  resolve(specifier, context, next) {
    const found = next(specifier, context);
    note(found.url);
    return found;
  },
});
process.getBuiltinModule = (name) => (note(name), load(name));`;

const PLUGIN = `cni-plugin --state-dir ${STATE_DIR} --run-dir ${RUN_DIR} --`;
const CNI = "CNI_CONTAINERID=web CNI_IFNAME=eth0 CNI_NETNS=/run/netns/web";

/** Each size is about a quarter above what the command loads. Measure its CPU time before you raise one, or add a module. */
const COMMANDS = {
  "--version": { args: "--version", builtins: [], maxKib: 520 },
  status: { args: "status", builtins: [], maxKib: 520 },
  "CNI ADD": { env: `CNI_COMMAND=ADD ${CNI}`, args: PLUGIN, builtins: [], maxKib: 520 },
  "CNI DEL": { env: `CNI_COMMAND=DEL ${CNI}`, args: PLUGIN, builtins: [], maxKib: 520 },
};

Deno.test("short commands load only what they need", (t) =>
  withCluster(1, async ({ manager: host }) => {
    await host.createNetwork("shop");
    Deno.writeTextFileSync(host.lab.path("/run/recorder.js"), RECORDER);
    await host.sh(`ip netns add web
      echo '{"cniVersion": "1.1.0", "name": "shop", "type": "agent"}' >/run/shop.json`);
    const runtime = (await host.sh(`echo ${STATE_DIR}/runtime/*/`)).trim();

    for (const [name, { env = "", args, builtins, maxKib }] of Object.entries(COMMANDS)) {
      await t.step(name, async () => {
        await host.sh(`rm -f /run/loaded
          ${env} DENO_DIR=/run/deno ${runtime}agent run -A --no-config --preload /run/recorder.js \\
            ${runtime}program/main.js ${args} </run/shop.json`);
        const loaded = [...new Set((await host.sh("cat /run/loaded")).trim().split("\n"))].sort();
        const files = loaded.filter((url) => url.startsWith("file:"));
        const bytes = files.map((url) => Deno.statSync(host.lab.path(new URL(url).pathname)).size);
        const kib = Math.round(bytes.reduce((sum, size) => sum + size) / 1024);
        assert.deepEqual(loaded.filter((url) => !files.includes(url)), builtins);
        assert(kib <= maxKib, `${name} loads ${kib} KiB of the program`);
      });
    }
  }));
