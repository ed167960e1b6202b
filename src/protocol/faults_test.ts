import assert from "node:assert/strict";
import type { Fault } from "../model/mod.ts";
import { faultIf, lastErrorOf, limitFaults, reportedFaults, singleFaultsOf } from "./faults.ts";

Deno.test("the older fields show the most serious fault, wherever it is in the list", () => {
  const faults = [
    ...faultIf("docker", "no dockerd"),
    ...faultIf("firewall-drops", "a firewall"),
    ...faultIf("no-contact", ""),
    ...faultIf("cleartext-dropped", "cleartext"),
    ...faultIf("store-unusable", "no room"),
  ];
  assert.deepEqual(singleFaultsOf(faults), {
    lastError: "cleartext",
    addressFault: undefined,
    managerFault: "no room",
    metricsFault: undefined,
  });
  const ofCopy = [...faults, ...faultIf("wrong-address", "moved"), ...faultIf("copy", "a copy")];
  const { lastError, addressFault } = singleFaultsOf(ofCopy);
  assert.deepEqual([lastError, addressFault], ["a copy", "a copy"]);
  assert.equal(lastErrorOf(faultIf("docker", "no dockerd")), null);
});

Deno.test("a last error that no known code explains becomes a fault", () => {
  const error = faultIf("error", "EPERM");
  assert.deepEqual(reportedFaults({ lastError: "EPERM" }), error);
  assert.deepEqual(reportedFaults({ lastError: null }), []);
  const newer: Fault = { code: "from-tomorrow", subject: null, arguments: {} };
  assert.deepEqual(reportedFaults({ lastError: "EPERM", hostFaults: [newer] }), [...error, newer]);
  const known = faultIf("host-incomplete", "EPERM");
  assert.deepEqual(reportedFaults({ lastError: "EPERM", hostFaults: known }), known);
});

Deno.test("a thousand faults of one kind do not push out a different kind", () => {
  const many = Array.from({ length: 1000 }, (_, at) => faultIf("docker", `${at}`)).flat();
  const kept = limitFaults([...many, ...faultIf("cleartext-dropped", "cleartext")]);
  assert.equal(kept.length, 32);
  assert.equal(lastErrorOf(kept), "cleartext");
  assert.deepEqual(kept.at(-1), { code: "more", subject: null, arguments: { count: "970" } });
  assert.deepEqual(limitFaults(many.slice(0, 32)), many.slice(0, 32));
});
