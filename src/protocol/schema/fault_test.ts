import assert from "node:assert/strict";
import type { Fault } from "../../model/mod.ts";
import { limitFaults } from "../mod.ts";
import { faultsInReport } from "./fault.ts";

const NEWER: Fault = { code: "from-tomorrow", subject: "shop", arguments: { peerName: "host9" } };

function manyArguments(count: number, text: string): Fault["arguments"] {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [`a${at}`, text]));
}

Deno.test("a report may have a code that this program does not know", () => {
  assert.deepEqual(faultsInReport.parse([NEWER]), [NEWER]);
});

Deno.test("a worker's faults draw no lines", () => {
  const text = "a\n✓ disk\u001b[2J\u202e";
  const [fault] = faultsInReport.parse([{ ...NEWER, subject: text, arguments: { reason: text } }]);
  assert.deepEqual([fault?.subject, fault?.arguments.reason], ["a ✓ disk [2J ", "a ✓ disk [2J "]);
});

const REFUSED: Readonly<Record<string, readonly Fault[]>> = {
  "33 faults": Array(33).fill(NEWER),
  "7 arguments": [{ ...NEWER, arguments: manyArguments(7, "") }],
  "a long argument": [{ ...NEWER, arguments: manyArguments(1, "x".repeat(1025)) }],
  "a long subject": [{ ...NEWER, subject: "x".repeat(1025) }],
};

for (const [name, faults] of Object.entries(REFUSED)) {
  Deno.test(`the leader refuses ${name}, and an honest host does not send that`, () => {
    assert.equal(faultsInReport.safeParse(faults).success, false);
    assert.equal(faultsInReport.safeParse(limitFaults(faults)).success, true);
  });
}

Deno.test("codes and the names of arguments are words", () => {
  for (const word of ["", "a\nb", "a b", "x".repeat(41)]) {
    assert.equal(faultsInReport.safeParse([{ ...NEWER, code: word }]).success, false);
    const fault = { ...NEWER, arguments: { [word]: "" } };
    assert.equal(faultsInReport.safeParse([fault]).success, false);
  }
});
