import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { PacketStream } from "../../lib/paths/mod.ts";
import { createLogger } from "../../lib/sys/mod.ts";
import type { ByteReceiver } from "../../lib/tls/mod.ts";
import { MAX_TCP_HOSTS, TcpCarrier } from "./tcp_carrier.ts";

/** A member's end of a connection. */
class Member {
  isClosed = false;
  unwrittenBytes = 0;
  #receiver: ByteReceiver | null = null;
  readonly stream = new PacketStream((bytes) => this.#receiver?.onData(bytes), 0);

  start(receiver: ByteReceiver): void {
    this.#receiver = receiver;
  }

  write(): void {}

  close(): void {
    this.isClosed = true;
  }
}

function relayOf(count: number) {
  const delivered: number[] = [];
  const carrier = new TcpCarrier({
    clock: new HandClock(),
    logger: createLogger({ level: "error" }),
    dial: () => null,
    divert: () => ({
      isLost: false,
      select: () => {},
      deliver: (frames) => void delivered.push(...frames.map(([mark]) => mark)),
      close: () => {},
    }),
    onDatagram: () => {},
    onChange: () => {},
  });
  const hosts = Array.from({ length: count }, (_, index) => ({ index, nodeId: `node${index}` }));
  carrier.setMembers(hosts);
  const accept = (index: number): Member => {
    const member = new Member();
    carrier.accept(`node${index}`, member);
    return member;
  };
  return { carrier, hosts, accept, delivered };
}

Deno.test("a relay keeps one connection of each member, and none of a stranger or a removed one", () => {
  const { carrier, hosts, accept } = relayOf(2);
  const all = [accept(0), accept(0), accept(1), accept(2)];
  assert.deepEqual(all.map(({ isClosed }) => isClosed), [true, false, false, true]);
  carrier.setMembers(hosts.slice(0, 1));
  assert.deepEqual(all.map(({ isClosed }) => isClosed), [true, false, true, true]);
});

Deno.test("a full relay refuses further hosts, and still takes those that it has", () => {
  const { hosts, accept } = relayOf(MAX_TCP_HOSTS + 1);
  const refused = hosts.filter(({ index }) => accept(index).isClosed).map(({ index }) => index);
  assert.deepEqual([refused, accept(0).isClosed], [[MAX_TCP_HOSTS], false]);
});

Deno.test("a member that does not read loses its connection", () => {
  const { carrier, accept } = relayOf(1);
  const member = Object.assign(accept(0), { unwrittenBytes: 3 << 20 });
  carrier.send(new Uint8Array(40), 0);
  assert(member.isClosed);
});

Deno.test("a flood is handed on over many turns, and a different member's packet does not wait for its end", async () => {
  const { accept, delivered } = relayOf(2);
  accept(0).stream.send("frame", Array(1_500).fill(Uint8Array.of(0)), 0);
  accept(1).stream.send("frame", [Uint8Array.of(1)], 0);
  assert.equal(delivered.length, 256);
  while (delivered.length < 1_501) await new Promise((resolve) => setTimeout(resolve, 1));
  assert.equal(delivered.indexOf(1), 320);
});
