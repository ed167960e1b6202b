import assert from "node:assert/strict";
import type { UnderlayInterface } from "../../kernel/mod.ts";
import type { NodeRecord } from "../mod.ts";
import { OwnAddresses } from "./own_addresses.ts";

/** A machine whose interfaces are written as `name mac address/length …`, separated by commas. */
class Machine {
  text: string;
  record: NodeRecord;
  isFull = false;
  uplink: string | null = null;

  constructor(text: string, vtepAddress = "192.0.2.2", more: Partial<NodeRecord> = {}) {
    this.text = text;
    this.record = {
      v: 1,
      clusterId: "c",
      nodeId: "n",
      role: "worker",
      managers: [],
      controlAddress: "192.0.2.2:443",
      vtepAddress,
      ...more,
    };
    this.start().confirm();
  }

  start(): OwnAddresses {
    return new OwnAddresses({
      identity: {
        readRecord: () => this.record,
        writeRecord: (record) => {
          if (this.isFull) throw new Error("No space left on device");
          this.record = record;
        },
      },
      missing: (ips) => ips.filter((ip) => !this.text.includes(` ${ip}/`)),
      interfaces: () => this.text.split(", ").map(parseInterface),
      uplink: () => this.uplink,
    });
  }
}

function parseInterface(text: string): UnderlayInterface {
  const [name = "", mac = "", ...prefixes] = text.split(" ");
  const addresses = prefixes.map((prefix) => prefix.split("/"))
    .map(([address = "", length]) => ({ address, prefixLength: Number(length) }));
  return { name, mac, addresses };
}

const HOME = "eth0 aa 192.0.2.2/24 192.0.2.9/24";
const MOVED = "eth0 aa 192.0.2.22/24";
const TAKEN = /^192.0.2.22:443$/;

/** The interfaces now, and the new control address or the advice. */
const TABLE: Readonly<Record<string, readonly [string, RegExp]>> = {
  "one new address is taken": [MOVED, TAKEN],
  "other families and interfaces do not count": [
    `${MOVED} 2001:db8::2/64, tun0 - 10.8.0.6/24`,
    TAKEN,
  ],
  "a virtual address does not count": [`${MOVED} 192.0.2.100/32`, TAKEN],
  "an address that was passed over is not taken": [
    "eth0 aa 192.0.2.9/24",
    /address, or run `agent advertise 192.0.2.9`$/,
  ],
  "of two new addresses none is taken": [
    `${MOVED} 192.0.2.23/24`,
    /ADDRESS` with one of 192.0.2.22, 192.0.2.23$/,
  ],
  "a different interface is not taken": [
    "eth0 aa, tun0 - 10.8.0.6/24",
    /address, or run `agent advertise 10.8.0.6`$/,
  ],
  "no command is named without an address": ["eth0 aa", /no other address either$/],
  "different hardware takes nothing": ["eth0 bb 192.0.2.22/24", /If it is a copy/],
};

for (const [name, [text, expected]] of Object.entries(TABLE)) {
  Deno.test(`a host has lost its address: ${name}`, () => {
    const machine = new Machine(HOME);
    machine.text = text;
    const addresses = machine.start();
    assert.match(addresses.look()?.controlAddress ?? addresses.fault() ?? "", expected);
  });
}

Deno.test("a separate VTEP address moves alone, also to an address that was added beforehand", () => {
  const machine = new Machine(`${HOME}, eth1 bb 10.0.0.2/24`, "10.0.0.2");
  const addresses = machine.start();
  machine.text += " 10.1.0.2/24";
  addresses.confirm();
  addresses.confirm();
  machine.text = `${HOME}, eth1 bb 10.1.0.2/24`;
  assert.equal(addresses.look(), null, "one look is not enough");
  assert.deepEqual(addresses.look(), { controlAddress: "192.0.2.2:443", vtepAddress: "10.1.0.2" });
});

Deno.test("a copy with the same MAC address stays foreign after it was refused once", () => {
  const machine = new Machine(HOME);
  machine.text = MOVED;
  const addresses = machine.start();
  addresses.move = addresses.look();
  assert.equal(addresses.change, "moved");
  addresses.disown();
  const later = machine.start();
  assert.deepEqual([later.look(), later.change, later.current.vtepAddress], [
    null,
    "foreign",
    "192.0.2.2",
  ]);
});

Deno.test("an address that has stayed beside the host's, in its subnet, is never taken", () => {
  const machine = new Machine(HOME);
  const addresses = machine.start();
  const confirmWith = (text: string) => {
    machine.text = text;
    addresses.confirm();
  };
  const takenWith = (text: string) => {
    machine.text = text;
    return machine.start().look()?.vtepAddress;
  };
  const virtual = "192.0.2.100/24";
  confirmWith(`${HOME} ${virtual}`);
  assert.equal(takenWith(`eth0 aa ${virtual}`), "192.0.2.100", "it was added a moment ago");
  confirmWith(`${HOME} ${virtual}`);
  confirmWith(HOME);
  assert.equal(takenWith(`eth0 aa ${virtual}`), undefined);
  assert.equal(takenWith(`${MOVED} ${virtual}`), "192.0.2.22");
});

Deno.test("a move on a full disk counts, and is written when there is room", () => {
  const machine = new Machine(HOME);
  machine.text = MOVED;
  machine.isFull = true;
  const addresses = machine.start();
  addresses.move = addresses.look();
  assert.throws(() => addresses.confirm(), /No space/);
  assert.deepEqual([addresses.fault(), addresses.current.vtepAddress], [null, "192.0.2.22"]);
  machine.isFull = false;
  addresses.confirm();
  assert.deepEqual([machine.record.vtepAddress, machine.record.hasMoved], ["192.0.2.22", true]);
});

const CABLE = "eth0 aa 192.0.2.2/24";
const MOBILE = "wwan0 bb 10.9.0.2/24";

/** A running agent. `change` gives the machine these interfaces and this way out, and returns the node's address. */
function laptop(text: string, more: Partial<NodeRecord> = { isAloneInSite: true }) {
  const machine = new Machine(text, "192.0.2.2", more);
  machine.uplink = "192.0.2.2";
  let addresses = machine.start();
  addresses.confirm();
  const change = (text: string, uplink: string | null, agent: "runs" | "starts" = "runs") => {
    Object.assign(machine, { text, uplink });
    if (agent === "starts") addresses = machine.start();
    addresses.look();
    addresses.move = addresses.look();
    addresses.confirm();
    return addresses.change ?? addresses.current.vtepAddress;
  };
  return { change, disown: () => addresses.disown(), beAlone: () => addresses.roams = true };
}

Deno.test("a worker that is alone in its site follows its way out, and back", () => {
  const { change } = laptop(`${CABLE}, wwan0 bb`);
  assert.equal(change(`${CABLE}, ${MOBILE}`, "192.0.2.2"), "192.0.2.2");
  assert.equal(change(`${CABLE}, ${MOBILE}`, "10.9.0.2"), "10.9.0.2");
  assert.equal(change(`${CABLE}, ${MOBILE}`, "192.0.2.2"), "192.0.2.2");
  assert.equal(change("eth0 aa, usb0 cc 10.7.0.2/32", "10.7.0.2", "starts"), "10.7.0.2");
});

Deno.test("a manager, and a host with near peers, take no different interface", () => {
  for (const more of [{}, { isAloneInSite: true, role: "manager" }] as const) {
    const { change } = laptop(`${CABLE}, ${MOBILE}`, more);
    assert.equal(change(`${CABLE}, ${MOBILE}`, "10.9.0.2"), "192.0.2.2");
    assert.equal(change(`eth0 aa, ${MOBILE}`, "10.9.0.2"), "lost");
  }
});

Deno.test("an address that is not the way out stays while the host has it", () => {
  const { change } = laptop(`${CABLE}, ${MOBILE}`);
  assert.equal(change(`${CABLE}, ${MOBILE}`, "10.9.0.2", "starts"), "192.0.2.2");
});

Deno.test("a host whose adapter is unplugged is no copy, also after a reboot", () => {
  const { change } = laptop(`${CABLE}, wwan0 bb`);
  assert.equal(change("wwan0 bb", null), "lost");
  assert.equal(change(MOBILE, "10.9.0.2"), "10.9.0.2");
  assert.equal(change(CABLE, "192.0.2.2", "starts"), "192.0.2.2");
});

Deno.test("a host that roams is the same with new hardware while its agent runs", () => {
  const { change } = laptop(CABLE);
  assert.equal(change("eth0 dd 192.0.2.22/24", "192.0.2.22"), "192.0.2.22");
  assert.equal(change("usb0 ee 10.7.0.2/32", "10.7.0.2"), "10.7.0.2");
});

Deno.test("a host that has just become alone in its site is the same with new hardware", () => {
  const { change, beAlone } = laptop(CABLE, {});
  beAlone();
  assert.equal(change("eth0 dd 192.0.2.22/24", "192.0.2.22"), "192.0.2.22");
});

Deno.test("a copy of a host that roams takes no address", () => {
  const { change } = laptop(CABLE);
  assert.equal(change("eth0 dd 192.0.2.22/24", "192.0.2.22", "starts"), "foreign");
  assert.equal(change("eth0 dd 192.0.2.22/24", "192.0.2.22"), "foreign");
  const refused = laptop(`${CABLE}, ${MOBILE}`);
  refused.disown();
  assert.equal(refused.change(`eth0 aa, ${MOBILE}`, "10.9.0.2"), "foreign");
});
