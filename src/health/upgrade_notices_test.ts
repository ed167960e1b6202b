import assert from "node:assert/strict";
import { noticesOf } from "./notices.ts";
import { node } from "./testing/observation.ts";
import { upgradeNotices } from "./upgrade_notices.ts";

const OLD = { agentVersion: "0.9.0", featureLevel: 2 };
const NEW = { agentVersion: "0.10.0", featureLevel: 4 };
const said = (...hosts: object[]) =>
  upgradeNotices(
    hosts.map((one, at) => node(at + 1, { role: at < 2 ? "manager" : "worker", ...one })),
  )
    .map(({ title, text }) => `${title}. ${text}`);

Deno.test("an upgrade: the notice counts the hosts, and names the managers that hold the level back", () => {
  assert.deepEqual(said(OLD, OLD, OLD), []);
  assert.deepEqual(said(NEW, OLD, OLD), [
    "Hosts run different versions: 0.9.0 and 0.10.0. The newest version runs on 1 of 3 hosts. Upgrade host2 and host3. The cluster's format level cannot rise " +
    "to enable new features until you upgrade host2.",
  ]);
  assert.deepEqual(said(NEW, NEW, OLD), [
    "Hosts run different versions: 0.9.0 and 0.10.0. The newest version runs on 2 of 3 hosts. Upgrade host3.",
  ]);
  assert.deepEqual(said(NEW, NEW, NEW), []);
});

Deno.test("an upgrade: versions are ordered by their numbers, and equal ones by their levels", () => {
  assert.match(said({ ...OLD, featureLevel: 4 }, NEW).join(), /Upgrade host1\.$/);
  assert.match(
    said({ ...OLD, featureLevel: 1 }, OLD).join(),
    /0\.9\.0 \(level 1\) and 0\.9\.0 \(level 2\)/,
  );
});

Deno.test("hosts without a release key are named", () => {
  const titles = (hostsWithoutKey) =>
    noticesOf({ nowMs: 0, hostsWithoutKey }).map(({ title }) => title);
  assert.deepEqual(titles(["box2", "box1"]), ["No release key is pinned on box1 and box2"]);
  assert.deepEqual(titles([]), []);
});
