/**
 * Counts flows. A single connection proves little: a kernel may lose some flows, and TCP's second try is a new one.
 *
 * @module
 */
import assert from "node:assert/strict";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { LATE_MS, PATIENT_MS, readProcNet } from "../lab/traffic/sockets.ts";
import { type Party, type TalkOptions, Talks } from "../lab/traffic/talks.ts";

/** Number of flows of each protocol. */
const FLOWS = 30;
const PROTOCOLS = ["udp", "tcp"] as const;

/** From a client to the address and port at which it reaches a server. */
export interface Route {
  readonly from: Party;
  readonly to: Party;
  readonly ip: string;
  readonly port: number;
  readonly server?: TalkOptions["server"];
}

/** Waits until any flow passes. Each try is a new one. */
export async function opens({ from, to, ip, port, server }: Route): Promise<void> {
  await waitFor(`a first answer from ${ip} at ${from.name}`, async () => {
    using talks = new Talks();
    const talk = talks.open(from, to, ip, port, { protocol: "udp", server });
    talk.say();
    await pause(LATE_MS);
    talks.pump();
    await pause(LATE_MS);
    talks.pump();
    return talk.heard > 0;
  });
}

/** Asserts that each of many flows is answered at its first try, in UDP and in TCP. */
export async function carriesEveryFlow(route: Route): Promise<void> {
  const { from, to, ip, port, server } = route;
  await opens(route);
  for (const protocol of PROTOCOLS) {
    using talks = new Talks();
    const repeatedBefore = repeatedSyns(from);
    const all = Array.from(
      { length: FLOWS },
      () => talks.open(from, to, ip, port, { protocol, server }),
    );
    for (const talk of all) talk.say();
    const answered = () => all.filter(({ heard }) => heard > 0).length;
    for (
      const end = performance.now() + PATIENT_MS;
      answered() < FLOWS && performance.now() < end;
    ) {
      await pause(10);
      talks.pump();
    }
    assert.equal(answered(), FLOWS, `${answered()} of ${FLOWS} flows are answered: ${all[0].name}`);
    assert.equal(repeatedSyns(from), repeatedBefore, `a second try was needed: ${all[0].name}`);
  }
}

/** Asserts that none of many flows arrives. */
export async function carriesNoFlow({ from, to, ip, port }: Route): Promise<void> {
  using talks = new Talks();
  const stop = PROTOCOLS.flatMap((protocol) =>
    Array.from({ length: FLOWS }, () => talks.open(from, to, ip, port, { protocol }))
  );
  await talks.expect({ stop });
}

function repeatedSyns({ netns }: Party): number {
  const [names, values] = readProcNet(netns, "netstat").split("\n").map((line) => line.split(" "));
  return Number(values[names.indexOf("TCPSynRetrans")] ?? assert.fail("the kernel counts them"));
}
