import assert from "node:assert/strict";
import type { NftTraceEvent } from "../../lib/netlink/mod.ts";
import { Passages } from "./passages.ts";
import { marksOf, planTraceTable } from "./table.ts";

const OWN = { family: "inet", name: "agent_trace_x" } as const;
const FILTER = { family: "ip", name: "filter" } as const;
const probe = {
  protocol: "tcp",
  destination: "10.64.0.3",
  port: 80,
  firstPort: 61_024,
  tag: 7,
} as const;

function event(packetId: number, chain: string, more: Partial<NftTraceEvent> = {}): NftTraceEvent {
  const isPolicy = /_(first|last)$/.test(chain);
  return { packetId, table: OWN, chain, handle: null, isPolicy, isDropped: false, ...more };
}

const head = (protocol: number) => (
  {
    networkHeader: Uint8Array.of(
      0x45,
      0,
      0,
      44,
      0,
      0,
      0,
      0,
      64,
      protocol,
      0,
      0,
      10,
      64,
      0,
      2,
      10,
      64,
      0,
      3,
    ),
  }
);
const marked = (packetId: number, chain: string, protocol: number) =>
  event(packetId, chain, { handle: 1n, ...head(protocol) });
const drop = (packetId: number) =>
  event(packetId, "INPUT", { table: FILTER, handle: 9n, isDropped: true });

function passagesOf(...events: NftTraceEvent[]): string[] {
  const passages = new Passages(OWN, marksOf({ probe, hasVxlan: true }));
  for (const one of events) passages.take(one);
  return passages.all.map(({ packet, hook, head, hasPassed, drop }) =>
    `${packet} ${head.protocol} ${hook} ${hasPassed ? "passed" : drop?.chain ?? "vanished"}`
  );
}

Deno.test("a probe is followed from hook to hook, also when it is encrypted", () => {
  assert.deepEqual(
    passagesOf(
      ...[marked(1, "wrapped_probe", 17), event(1, "output_first"), event(1, "output_last")],
      ...[event(1, "output_first", head(50)), drop(1)],
    ),
    ["probe 17 output passed", "probe 50 output INPUT"],
  );
});

Deno.test("the end of a chain's rules is no passage of its own", () => {
  assert.deepEqual(
    passagesOf(
      marked(1, "probe", 6),
      event(1, "input_first", { isPolicy: false }),
      event(1, "input_first"),
      event(1, "input_last"),
    ),
    ["probe 6 input passed"],
  );
});

Deno.test("packets that something else traces leave nothing", () => {
  assert.deepEqual(
    passagesOf(
      marked(1, "probe", 6),
      event(1, "input_first"),
      event(2, "input_first", head(6)),
      drop(2),
    ),
    ["probe 6 input vanished"],
  );
});

Deno.test("what comes out of sampled ESP is not followed", () => {
  assert.deepEqual(
    passagesOf(
      ...[
        marked(1, "wrapped_sealed", 50),
        event(1, "prerouting_first"),
        event(1, "prerouting_last"),
      ],
      ...[event(1, "input_first", head(17)), drop(1)],
    ),
    ["sealed 50 prerouting passed"],
  );
});

Deno.test("the table changes no packet, and drops only the datagrams that try sizes", () => {
  const effects = (keepsSizes: boolean) =>
    planTraceTable(OWN, { probe, hasVxlan: true, keepsSizes }).chains.flatMap(({ name, rules }) =>
      rules.flat().filter((one) =>
        one !== "trace" && !(typeof one === "object" && ("field" in one || "jump" in one))
      )
        .map((one) => `${name}: ${JSON.stringify(one)}`)
    );
  assert.deepEqual(effects(false), []);
  assert.deepEqual(effects(true), ['size: "drop"']);
});
