import assert from "node:assert/strict";
import type { Fault } from "../model/mod.ts";
import { faultIf } from "../protocol/mod.ts";
import { FAULT_TABLE } from "./fault_table.ts";
import { type Notice, noticesOf } from "./mod.ts";
import { host, node, WELL } from "./testing/observation.ts";

function ofOther(...hostFaults: readonly Fault[]): readonly Notice[] {
  return noticesOf({ ...WELL, nodes: [node(2, { hostFaults })] });
}

/** A note is no notice. */
const NOTICE_CODES = Object.keys(FAULT_TABLE).filter((code) => !FAULT_TABLE[code].isNote);

function ofOwn(...hostFaults: readonly Fault[]): readonly Notice[] {
  return noticesOf({ ...WELL, host: host({ hostFaults }) });
}

function full(path: string, free = "2 MB"): Fault {
  return { code: "state-directory-full", subject: null, arguments: { path, free } };
}

Deno.test("each kind of fault has a notice that names the host, even without its arguments", () => {
  for (const code of NOTICE_CODES) {
    const [notice, ...more] = ofOther({ code, subject: null, arguments: {} });
    assert.deepEqual(more, [], code);
    assert.match(`${notice?.title} ${notice?.text}`, /host2/, code);
    assert.doesNotMatch(JSON.stringify(notice), /undefined|null|\\u0000/, code);
  }
});

Deno.test("a command for a different host begins with ssh", () => {
  assert.equal(ofOwn(full("/srv"))[0]?.command, "df -h /srv");
  assert.equal(ofOther(full("/srv"))[0]?.command, "ssh -t host2 df -h /srv");
});

Deno.test("a command is left out if a worker's value in it is not one plain word", () => {
  for (const path of ["/srv; reboot", "$(reboot)", "`reboot`", "--help", "a b", "*", ""]) {
    const [notice] = ofOther(full(path));
    assert.deepEqual([notice?.subject, notice?.command], ["disk", undefined], path);
  }
  const posing = { ...full("/srv"), arguments: { path: "/srv", host: "host3", ssh: "reboot" } };
  assert.equal(ofOther(posing)[0]?.command, "ssh -t host2 df -h /srv");
});

Deno.test("a fault of a newer host is shown with its code and its arguments", () => {
  assert.deepEqual(ofOther({ code: "from-tomorrow", subject: "shop", arguments: { peer: "h9" } }), [
    {
      subject: "hosts",
      tone: "warn",
      title: "host2 reports fault from-tomorrow for shop",
      text: "peer: h9. This version of the agent is too old to describe the problem.",
      command: "ssh -t host2 agent doctor",
    },
  ]);
  const [odd] = ofOther({ code: "constructor", subject: null, arguments: {} });
  assert.equal(odd?.title, "host2 reports fault constructor");
});

Deno.test("a cause hides what follows from it, but only on its own host", () => {
  const lacking = faultIf("host-incomplete", "EADDRNOTAVAIL");
  const hostFaults = [...lacking, ...faultIf("wrong-address", "gone"), full("/srv")];
  const nodes = [node(2, { hostFaults }), node(3, { hostFaults: lacking })];
  assert.deepEqual(noticesOf({ ...WELL, nodes }).map(({ title }) => title), [
    "The cluster does not know the current address of host2",
    "The kernel configuration on host3 is incomplete",
    "host2 has only 2 MB free in /srv",
  ]);
});

Deno.test("no two kinds hide each other", () => {
  const all = NOTICE_CODES.map((code) => ({ code, subject: null, arguments: {} }));
  for (const one of all) for (const other of all) assert.notDeepEqual(ofOther(one, other), []);
});

Deno.test("a host's own status counts, and not its older report", () => {
  const notices = noticesOf({
    ...WELL,
    host: host({ hostFaults: [full("/srv", "1 MB")] }),
    nodes: [node(1, { hostFaults: [full("/srv", "2 MB")] })],
  });
  assert.deepEqual(notices.map(({ title }) => title), ["host1 has only 1 MB free in /srv"]);
});

Deno.test("an older leader has no list, and its last errors are still shown", () => {
  const [notice] = noticesOf({ ...WELL, nodes: [node(2, { lastError: "EPERM" })] });
  assert.deepEqual([notice?.title, notice?.text], ["host2 reports an error", "EPERM."]);
});

Deno.test("a kernel that cannot check an IPv6 source is a warning that names the module", () => {
  const [notice] = ofOther({ code: "source-unchecked", subject: null, arguments: {} });
  assert.deepEqual([notice.tone, notice.command], ["warn", "ssh -t host2 modprobe nft_fib_inet"]);
  assert.match(notice.title, /in the clear/);
});

Deno.test("a firewall alarm for the device port does not blame workloads", () => {
  const reason = "this host's firewall drops connections from devices to UDP port 51820";
  const [notice] = ofOther(...faultIf("firewall-drops", reason));
  assert.equal(notice?.title, "The firewall on host2 is dropping connections");
});
