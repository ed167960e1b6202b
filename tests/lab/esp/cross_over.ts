import assert from "node:assert/strict";
import type { TestHost } from "../hosts.ts";
import type { Forger } from "../traffic/forger.ts";
import { UdpSocket } from "../traffic/sockets.ts";
import { readKeyedSas } from "./key_ledger.ts";

/** An attack of a host on a network that it is not on. */
export interface Crossing {
  /** A host that shares the network `own` with `to`. Nothing on it uses the port of `other`. */
  readonly from: TestHost;
  readonly to: TestHost;
  readonly own: { readonly slot: number };
  /** A network that `from` is not on. */
  readonly other: { readonly port: number };
}

/**
 * Sends packets of one encrypted network through an SA of a different one. The attacker replaces its SA by one
 * without the selector, and a policy sends the other network's port through it. All packets leave as ESP. Returns
 * how many of them are delivered.
 */
export async function crossOver(forger: Forger, crossing: Crossing): Promise<number> {
  const { from, to, own: { slot }, other: { port } } = crossing;
  const find = () =>
    readKeyedSas(from.netns).find((sa) =>
      sa.from === from.address && sa.to === to.address && (sa.spi >>> 16 & 0x1fff) === slot
    ) ?? assert.fail("the host has an SA of its own network");
  const { spi, key, sequence, esn } = find();
  const name = `src ${from.address} dst ${to.address} proto esp spi ${spi}`;
  const replay = esn ? `flag esn replay-window 1024 replay-oseq ${sequence}` : "replay-window 0";
  const way =
    `src ${from.address}/32 dst ${to.address}/32 proto udp sport ${port} dport ${port} dir out`;
  await from.exec(
    "sh",
    "-ec",
    `ip xfrm state delete ${name}
    ip xfrm state add ${name} reqid 7 mode transport aead 'rfc4106(gcm(aes))' 0x${key} 128 ${replay}
    ip xfrm policy delete ${way} 2>/dev/null || :
    ip xfrm policy add ${way} priority 1 tmpl ${name} reqid 7 mode transport level required`,
  );
  using socket = UdpSocket.open(from.netns, { ip: from.address, port });
  let sent = 0;
  const delivered = await forger.try((payload) => {
    socket.send(payload, to.address, port);
    sent++;
  });
  if (esn) assert.equal(find().sequence, sequence + BigInt(sent));
  return delivered;
}
