import assert from "node:assert/strict";
import { Mounts } from "../../lib/layout/mod.ts";
import { missingOptions } from "./container.ts";
import { CAPABILITIES } from "./service_unit.ts";

/** Each line has the fields of mountinfo before the dash. */
const table = (...lines) =>
  new Mounts(
    lines.map((line) => `${line} - fs none rw\n`).join(""),
    (path) => ({ path, exists: true }),
  );
const [ROOT, STATE] = ["10 9 0:50 / / rw", "11 10 8:1 /data /data rw"];
const run = (tags) => `12 10 0:20 / /run rw ${tags}`.trim();
const NETNS = "13 12 0:20 /netns /run/netns rw shared:5";
const mounted = (...lines) => ({ mounts: table(ROOT, STATE, ...lines) });
const COMPLETE = {
  ...mounted(run("shared:5")),
  hostMounts: table("1 0 8:1 / / rw shared:1", "2 1 0:20 / /run rw shared:5"),
  hasOwnNetwork: false,
  lacksDockerSettings: false,
  missingCapabilities: [],
  securityLabel: "unconfined\n",
};
const RUN = "-v /run:/run:rshared";

Deno.test("each option that a container lacks is named, and no other", () => {
  const rows = [
    [{}],
    [mounted(run("master:5"), NETNS)],
    [mounted(), RUN],
    [mounted(run("")), RUN],
    [mounted(run("master:5")), RUN],
    [mounted(run("shared:9 master:5")), RUN],
    [mounted(run(""), NETNS), RUN],
    [{ hostMounts: null }, "--pid host"],
    [{ hostMounts: null, ...mounted(run("")) }, "--pid host", RUN],
    [{ mounts: table(ROOT, run("shared:5")) }, "-v /data:/data"],
    [
      mounted(run("shared:5"), "14 10 0:5 /sys /proc/sys ro"),
      "--security-opt systempaths=unconfined",
    ],
    [{ hasOwnNetwork: true }, "--network host"],
    [{ lacksDockerSettings: true }, "-v /etc/docker:/etc/docker:ro"],
    [
      { missingCapabilities: ["CAP_NET_RAW", "CAP_SYS_PTRACE"] },
      "--cap-add NET_RAW --cap-add SYS_PTRACE",
    ],
    [{ securityLabel: "docker-default (enforce)\n" }, "--security-opt apparmor=unconfined"],
    [{ securityLabel: "system_u:system_r:container_t:s0:c1,c2" }, "--security-opt label=disable"],
  ];
  assert.deepEqual(
    rows.map(([change]) =>
      missingOptions({ ...COMPLETE, ...change }, "/data").map(({ option }) => option)
    ),
    rows.map(([, ...options]) => options),
  );
});

Deno.test("the Compose example has the capabilities of the unit", () => {
  const text = Deno.readTextFileSync(
    new URL("../../../examples/container/compose.yaml", import.meta.url),
  );
  assert.deepEqual(text.match(/(?<=- )[A-Z_]+$/gm).map((name) => `CAP_${name}`), CAPABILITIES);
});
