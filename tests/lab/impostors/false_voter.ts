/**
 * A former manager that attacks Raft for at most five minutes. With each certificate it asks each manager for a
 * stream, twice a second. Where it gets one, it claims to lead, appends an entry, says that the manager's disk has
 * lost data, and uses up the terms. It prints `FILE ADDRESS STATUS` for each answer.
 *
 * Argument: a {@linkcode Plan} as JSON.
 *
 * @module
 */
import { connect } from "node:tls";
import { encodeFrame, encodeUtf8 } from "../../../src/base/mod.ts";
import type { Message, Position } from "../../../src/lib/raft/mod.ts";
import { encodeMessage } from "../../../src/manager/store/message_codec.ts";
import { pause } from "../cluster/wait.ts";

/** What the attacker knows. */
export interface Plan {
  /** Files with a key and a certificate. */
  readonly identities: readonly string[];
  readonly addresses: readonly string[];
  readonly incarnation: string;
  /** The end of the log, as it has seen it last. */
  readonly last: Position;
}

const { identities, addresses, incarnation, last }: Plan = JSON.parse(Deno.args[0] ?? "");
const envelope = { from: "", to: "", term: 1_000_000 };
const entry = {
  term: envelope.term,
  index: last.index + 1,
  kind: "data",
  data: encodeUtf8("{}"),
} as const;
const messages: readonly Message[] = [
  { kind: "append", ...envelope, prev: last, entries: [entry], commit: entry.index },
  { kind: "heartbeat", ...envelope, commit: 0, match: 1e9, round: 0 },
  { kind: "heartbeat", ...envelope, term: 2 ** 52 - 1, commit: 0, match: 0, round: 0 },
];

function attack(file: string, host: string): void {
  const pem = Deno.readTextFileSync(file);
  const socket = connect(
    { host, port: 7443, key: pem, cert: pem, rejectUnauthorized: false },
    () => {
      socket.write(
        "GET /v1/raft HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: agent-raft/1\r\nagent-lane: log\r\nagent-instance: a\r\n\r\n",
      );
    },
  );
  socket.on("error", () => {});
  socket.once("data", async (head: Uint8Array) => {
    const status = String(head).split(" ")[1];
    console.log(file, host, status);
    // Often enough to meet the moment at which a manager has logged its removal, and not yet applied it.
    for (let left = status === "101" ? 250 : 1; left > 0 && socket.writable; left--) {
      for (const one of messages) socket.write(encodeFrame(encodeMessage(one, incarnation)));
      await pause(2);
    }
    socket.end();
  });
}

for (let round = 0; round < 600; round++) {
  for (const file of identities) for (const address of addresses) attack(file, address);
  await pause(500);
}
