/** Every base chain, and so every table, is compared with the output of `nft`, or is named by another test that CI runs. */
import assert from "node:assert/strict";
import { HOOKS } from "./hooks.ts";

const ROOT = new URL("../../../", import.meta.url);
const read = (path) => Deno.readTextFileSync(new URL(path, ROOT));

/** The files in tests/golden/rulesets for each group of `HOOKS`. */
const GOLDEN = {
  host: ["host", "tables/agent_carrier"],
  network: ["agent-shop", "agent-bank", "tables/agent_echo", "tables/agent_services"],
  balancer: ["tables/agent_services"],
  devices: ["devices/agent_devices"],
  gateway: ["agent_gateway"],
  border: ["tables/agent_border"],
  docker: ["docker/agent_docker"],
  far: ["agent_far"],
};

/** The tests of chains that the recorded host does not have. */
const TESTED_BY = {
  "border.toHost": "src/kernel/border/docker_tables_test.ts",
  "connections.forward": "tests/integration/connection_counters_test.ts",
  "connections.input": "tests/integration/connection_counters_test.ts",
  "connections.output": "tests/integration/connection_counters_test.ts",
  "docker.betweenPorts": "tests/integration/docker_senders_test.ts",
  "host.anchor": "src/kernel/host_namespace/nat_anchor_test.ts",
  "host.fixedSource": "tests/integration/host_interfaces/fixed_source_test.ts",
  "host.onlyBridged": "tests/integration/gateway_ipv6_test.ts",
  "host.onlyFixedSource": "tests/integration/host_interfaces/fixed_source_test.ts",
  "host.ownSource": "src/kernel/filters/vxlan_filter_test.ts",
  "limits.forward": "src/kernel/limits/limits_part_test.ts",
};

const BASE_CHAIN =
  /^\tchain (\S+) \{\n\t\ttype (\w+) hook (\w+) (?:device "(\S+)" )?.*policy (\w+);/gm;

/** A chain may have a prefix, such as `egress_`, or the name of its device. */
function isRecorded(files, { name, hook, type = "filter", policy = "accept" }) {
  const text = files.map((file) => read(`tests/golden/rulesets/${file}.nft`)).join("");
  return [...text.matchAll(BASE_CHAIN)].some(([, chain, hasType, hasHook, device, hasPolicy]) =>
    hasType === type && hasHook === hook && hasPolicy === policy &&
    (chain === name || chain.endsWith(`_${name}`) || chain === device)
  );
}

function isTested(path, { name }) {
  const text = read(path);
  return text.includes(name) && !/^\/\/ needs:.*by-name/.test(text);
}

Deno.test("every base chain has a golden ruleset, or another test in CI", () => {
  const untested = Object.entries(HOOKS).flatMap(([group, hooks]) =>
    Object.entries(hooks).flatMap(([key, hook]) => {
      const path = TESTED_BY[`${group}.${key}`];
      const isCovered = path ? isTested(path, hook) : isRecorded(GOLDEN[group] ?? [], hook);
      return isCovered ? [] : `${group}.${key}`;
    })
  );
  assert.deepEqual(untested, [], `Record or test these chains: ${untested.join(", ")}`);
});
