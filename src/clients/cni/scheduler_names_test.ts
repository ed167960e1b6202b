import assert from "node:assert/strict";
import { qualifiedAliases } from "./scheduler_names.ts";

const aliasesOf = (args: Record<string, string>) => qualifiedAliases(new Map(Object.entries(args)));
const ofNomad = (job: string, group: string, namespace = "default") =>
  aliasesOf({ NOMAD_JOB_ID: job, NOMAD_GROUP_NAME: group, NOMAD_NAMESPACE: namespace });

Deno.test("a group of Nomad is named with its job, and with a namespace that is not the default", () => {
  assert.deepEqual(ofNomad("shop", "web"), ["shop-web"]);
  assert.deepEqual(ofNomad("shop", "web", "test"), ["shop-web", "test-shop-web"]);
  assert.deepEqual(ofNomad("My Shop", "Odd.Name!"), ["my-shop-odd-name"]);
});

Deno.test("all runs of a periodic or parameterized job have the same alias", () => {
  assert.deepEqual(ofNomad("backup/periodic-1798272000", "db"), ["backup-db"]);
  assert.deepEqual(ofNomad("backup/dispatch-1798272000-3f9a01bc", "db"), ["backup-db"]);
});

Deno.test("a pod is named with its namespace, and a container of Podman is no pod", () => {
  assert.deepEqual(aliasesOf({ K8S_POD_NAME: "web.0", K8S_POD_NAMESPACE: "dev" }), ["dev-web-0"]);
  assert.deepEqual(aliasesOf({ K8S_POD_NAME: "web" }), []);
});

Deno.test("aliases that are too long are cut, and stay different", () => {
  const [one, other] = ["1", "2"].flatMap((end) => ofNomad("j".repeat(70), end));
  assert.match(one ?? "", /^j{54}-[0-9a-f]{8}$/);
  assert.notEqual(one, other);
});
