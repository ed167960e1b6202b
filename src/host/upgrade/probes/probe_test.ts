import assert from "node:assert/strict";
import { tableOf } from "../../../base/mod.ts";
import { CONTAINER_PREFIX } from "../../docker/mod.ts";
import { planProbes } from "./probe.ts";
import { probeName, ProbeWatch } from "./probe_watch.ts";

const [HERE, PEER] = [{ nodeId: "here" }, { nodeId: "peer" }];
const network = (name, endpoints, more) => ({
  id: name,
  name,
  encryption: null,
  endpoints: tableOf(endpoints.map((one, at) => ({ id: `e${at}`, ip: `10.0.0.${at}`, ...one }))),
  ...more,
});
const plan = (networks, node) =>
  planProbes(
    { node: { id: "here", ...node }, networks },
    networks.map(({ id }) => ({ id, interfaces: [{ networkId: id }] })),
    { hasDocker: false },
  );
const names = (...all) => plan(...all).map(probeName);

Deno.test("a trial pings only running workloads of other hosts, and none under rules", () => {
  const endpoints = [HERE, { ...PEER, isKept: true }, { ...PEER, isSpare: true }, PEER, PEER];
  assert.deepEqual(plan([network("a", endpoints)])[1].peers, ["10.0.0.3"]);
  assert.deepEqual(names([network("a", endpoints, { rules: {} })]), ["dns a", "attach a"]);
});

Deno.test("a trial probes four networks, encrypted ones first, and joins none", () => {
  const plain = [..."abcd"].map((name) => network(name, [HERE]));
  assert.deepEqual(
    names([network("other", [PEER]), ...plain, network("z", [HERE], { encryption: {} })]),
    ["dns z", "dns a", "dns b", "dns c", "attach z"],
  );
});

Deno.test("a DNS failure that dockerd may have caused gets a second trial", () => {
  const outcomeWith = (...containers) => {
    const probes = planProbes(
      { node: { id: "here" }, networks: [network("a", [HERE])] },
      containers.map((container, id) => ({ id, container, interfaces: [{ networkId: "a" }] })),
      { hasDocker: true },
    );
    return new ProbeWatch(probes, {}).failures.get("dns a").kind;
  };
  assert.equal(outcomeWith(`${CONTAINER_PREFIX}1`), "doubtful");
  assert.equal(outcomeWith(undefined, `${CONTAINER_PREFIX}1`), "doubtful");
  assert.equal(outcomeWith(undefined, "pod"), "failed");
});

Deno.test("a probe never takes the address of a stopped workload in a spoke", () => {
  const networks = [network("a", [HERE, { ...HERE, isKept: true }]), network("b", [HERE])];
  assert.equal(names(networks).at(-1), "attach a");
  assert.equal(names(networks, { isSpoke: true }).at(-1), "attach b");
});
