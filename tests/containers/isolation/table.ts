/**
 * The promise of isolation. The rows are the ways to attach, and the columns are what security.md claims about a workload.
 * A cell is a probe of `probes.ts`, or an exception that the manual states.
 */
import assert from "node:assert/strict";
import * as probes from "./probes.ts";
import type { Stage } from "./stage.ts";

const ROOT = new URL("../../../", import.meta.url);
const SECURITY = "docs/operate/security.md";

/** Each claim, in the words of security.md. */
const CLAIMS = {
  reach: "cannot reach other networks",
  names: "resolve their names",
  spoofing: "cannot spoof addresses",
  theft: "receive another workload's packets",
  multicast: "multicast traffic is [rate-limited]",
  host: "can reach its host only on ports that you have",
  border: "cannot bypass the rules with a spoofed address or a DNS query",
} as const;

type Cell =
  | ((stage: Stage) => Promise<void>)
  /** The page that states the exception, and its words. */
  | { readonly file: string; readonly has: string };

const PROBED = {
  reach: probes.reachesNoOtherNetwork,
  names: probes.resolvesNoOtherNames,
  spoofing: probes.spoofsNoAddress,
  theft: probes.takesNoPackets,
  multicast: probes.hasMulticastLimit,
  host: probes.reachesNoHostPort,
  border: probes.staysBehindBorder,
};

const TABLE = {
  namespace: PROBED,
  podman: PROBED,
  docker: { ...PROBED, host: { file: SECURITY, has: "Docker containers are an exception" } },
  device: {
    ...PROBED,
    multicast: { file: SECURITY, has: "A device has neither multicast nor egress" },
    border: { file: SECURITY, has: "A device has neither multicast nor egress" },
  },
} satisfies Record<string, Record<keyof typeof CLAIMS, Cell>>;

/** Runs the probes of a row, each as a step. */
export async function runRow(
  t: Deno.TestContext,
  row: keyof typeof TABLE,
  stage: Stage,
): Promise<void> {
  for (const [claim, cell] of Object.entries(TABLE[row])) {
    if (typeof cell === "function") await t.step(`${row}: ${claim}`, () => cell(stage));
  }
}

/** Asserts that each row has all columns, and that the claims and the cells without a probe still exist where the table says. */
export function assertTableIsWhole(): void {
  const claims = Object.values(CLAIMS).map((has) => ({ file: SECURITY, has }));
  const cells = Object.values(TABLE).flatMap((row) => {
    assert.deepEqual(Object.keys(row), Object.keys(CLAIMS));
    return Object.values(row).filter((cell) => typeof cell !== "function");
  });
  for (const { file, has } of [...claims, ...cells]) {
    assert(Deno.readTextFileSync(new URL(file, ROOT)).includes(has), `${file} has "${has}"`);
  }
}
