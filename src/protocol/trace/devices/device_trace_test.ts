import assert from "node:assert/strict";
import { DEVICES, parseRuleEnd } from "../../mod.ts";
import { conductTrace } from "../conduct.ts";
import { endpoint, SHOP, worldOf } from "../testing/scene.ts";
import { traceDevice } from "./device_trace.ts";

const nowMs = Date.parse("2027-01-01T12:00:00Z");
const gateway = endpoint(DEVICES.endpointName, "10.64.0.8", "host1");
const NETWORK = {
  ...SHOP,
  endpoints: [
    ...SHOP.endpoints,
    gateway,
    endpoint("a1", "10.64.0.7", "host2", { aliases: ["api"] }),
  ],
  routes: [...SHOP.routes, { prefix: "10.63.0.0/20", endpointId: gateway.id }],
  services: [{
    name: "api",
    ip: "10.64.0.9",
    ports: [{ protocol: "tcp", port: 443, targetPort: 80 }],
  }],
};
const ALICE = {
  name: "alice",
  group: "support",
  ip: "10.63.1.1",
  state: "active",
  expiresAt: "2027-03-01T00:00:00Z",
  allowedIps: [SHOP.subnet, "192.168.8.0/24"],
  stale: [],
  status: { lastHandshakeAt: "2027-01-01T11:59:00Z" },
};
const RULES = ["web", "api"].map((id) => ({
  id,
  from: parseRuleEnd(id === "web" ? "device:support" : "10.63.1.0/24"),
  nodeIds: ["host1", "host2"],
  to: parseRuleEnd(id),
  protocol: "tcp",
  ports: [{ first: 80, last: 80 }],
}));

async function traced(
  words,
  device = {},
  { hostname = "host1", presharedKeySupport, ...more } = {},
) {
  const [from, to, port] = words.split(" ");
  const access = { hostname, publicHost: "vpn.example.com", port: 51820, presharedKeySupport };
  const world = worldOf({
    networks: [NETWORK],
    rules: { defaultAction: "deny", rules: RULES },
    findDevice: (_, text) =>
      [ALICE.name, ALICE.ip].includes(text)
        ? { device: { ...ALICE, ...device }, access, nowMs }
        : undefined,
    ...more,
  });
  const trace = await conductTrace({ from, to, port: Number(port) }, { world });
  const lines = [...trace.steps.map(({ text }) => text), trace.summary, trace.remedy?.command];
  return `${trace.outcome} ${trace.cause}: ${lines.join("; ")}`;
}

Deno.test("a trace from a device judges the target, and never claims to have reached it", async () => {
  const cases = {
    "device:alice web 80": /^unknown unseen.*allowed by.*handshake with host1 60 seconds ago/,
    "device:alice.shop web 80": /^unknown unseen/,
    "10.63.1.1 web.shop.agent.internal 80": /^unknown unseen: alice is/,
    "device:alice api 443": /^unknown unseen.*allowed by .* to api/,
    "device:alice api 80": /^failed listener/,
    "10.63.1.1 db 80": /^failed rule.*rule add shop --from device:alice --to db --port 80/,
    "device:alice 192.168.7.9 80":
      /^failed route.*does not send 192.168.7.9.*--new-key --keep-expiry$/,
    "device:alice 192.168.8.9 80": /^failed route.*has no endpoint/,
    "device:alice 203.0.113.9 80": /^failed network/,
    "device:alice fd00:1::2 80": /^failed network.*no IPv6/,
    "device:alice wbe 80": /^failed name/,
    "device:bob.shop web 80": /^failed name.*agent device ls shop$/,
    "web device:alice 80": /^failed guard/,
    "web 10.63.1.1 80": /^failed guard/,
  };
  for (const [words, said] of Object.entries(cases)) assert.match(await traced(words), said, words);
  const rules = { defaultAction: "count", rules: [] };
  assert.match(await traced("device:alice db 80", {}, { rules }), /^unknown .*count mode/);
});

Deno.test("a trace says why a device has no tunnel", async () => {
  const cases = [
    [/^failed key.*has expired.*renew shop alice$/, { state: "expired" }],
    [/^failed key.*blocked on host1.*--keep-expiry$/, { state: "blocked" }],
    [/^failed key.*is blocked.*--keep-expiry$/, { state: "expired", ended: { reason: "blocked" } }],
    [/^failed key.*suspended.*--keep-expiry$/, {
      state: "expired",
      ended: { reason: "recovered" },
    }],
    [/^failed key.*old key.*--new-key --keep-expiry$/, { stale: ["key"] }],
    [/^unknown .*old address/, { stale: ["endpoint"] }],
    [/^failed underlay.*no handshake.*port 51820/, { status: { lastHandshakeAt: null } }],
    [/^failed underlay.*4 minutes ago/, { status: { lastHandshakeAt: "2027-01-01T11:56:00Z" } }],
    [/^failed key.*pre-shared key.*has the PresharedKey line/, {
      hasPresharedKey: true,
      status: { lastHandshakeAt: null, receivedBytes: 148 },
    }, { presharedKeySupport: "available" }],
    [/^failed key.*has no PresharedKey line/, {
      status: { lastHandshakeAt: null, receivedBytes: 148 },
    }],
    [/^unknown .*did not report/, { status: null }],
    [/^failed route.*no device host/, {}, { hostname: null }],
    [/^unknown .*on a manager.*trace device:alice web 80/, {}, { findDevice: undefined }],
    [/^failed name.*device:alice.shop/, {}, { networks: [NETWORK, { ...SHOP, name: "lab" }] }],
  ];
  for (const [said, ...scene] of cases) {
    assert.match(await traced("device:alice web 80", ...scene), said);
  }
});

Deno.test("other routed addresses are left to a probe", async () => {
  const world = worldOf({ networks: [NETWORK] });
  assert.equal(await traceDevice({ from: "web", to: "192.168.7.9" }, world), null);
});

Deno.test("a trace says that the device host is too old for a pre-shared key", async () => {
  const onOldHost = (device) =>
    traced("device:alice web 80", device, { presharedKeySupport: "host-outdated" });
  assert.match(
    await onOldHost({ hasPresharedKey: true }),
    /^failed key.*host1 runs a release before 0.9.0/,
  );
  assert.match(await onOldHost({ hasPresharedKey: false }), /^unknown unseen/);
});
