import assert from "node:assert/strict";
import type { NodeView } from "../protocol/schema/mod.ts";
import { noticesOf } from "./mod.ts";
import { host, network, node, WELL } from "./testing/observation.ts";

const hidden = (index: number, changes: Partial<NodeView> = {}): NodeView =>
  node(index, { controlAddress: `10.0.0.${index}:7443`, ...changes });
const titles = (...nodes: NodeView[]): string[] =>
  noticesOf({ ...WELL, nodes }).map(({ title }) => title).filter((title) =>
    /^Other sites/.test(title)
  );

Deno.test("a manager with only a private address needs a look, unless other sites reach such addresses", () => {
  const home = node(3, { role: "worker", site: "home" });
  const named = { publicAddresses: ["manager.example.com:7443"] };
  assert.deepEqual(titles(hidden(1, named), hidden(2), home), [
    "Other sites have no address for the manager host2",
  ]);
  assert.deepEqual(titles(hidden(1, named), hidden(2)), []);
  assert.deepEqual(titles(hidden(1, named), node(2), home), []);
  assert.deepEqual(titles(hidden(1), hidden(2), home), []);
  const hostFaults = [{ code: "udp-blocked", subject: null, arguments: {} }];
  assert.equal(titles(hidden(1), { ...home, hostFaults }).length, 1);
});

Deno.test("the command of a check's verdict is the command of its notice", () => {
  const command = "agent node update host2 --new-site host2";
  const faults = [{ outcome: "esp", text: "ESP is dropped", command }] as const;
  assert.equal(noticesOf({ ...WELL, host: host({ faults }) })[0]?.command, command);
});

Deno.test("a network between sites that is too narrow for QUIC needs a look, unless a person has chosen its MTU", () => {
  const titles = ({ effectiveMtuBytes = 1264, mtuBytes = null as number | null, site = "home" }) =>
    noticesOf({
      ...WELL,
      nodes: [node(1), node(3, { role: "worker", site })],
      networks: [network({ name: "shop", mtuBytes, effectiveMtuBytes })],
    }).map(({ title }) => title).filter((title) => /QUIC/.test(title));
  assert.deepEqual(titles({}), ["The MTU of shop is too small for QUIC"]);
  assert.deepEqual(titles({ effectiveMtuBytes: 1308 }), []);
  assert.deepEqual(titles({ mtuBytes: 1264 }), []);
  assert.deepEqual(titles({ site: "default" }), []);
});
