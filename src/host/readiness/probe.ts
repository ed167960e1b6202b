import { encodeUtf8, IpAddress } from "../../base/mod.ts";
import { type Host, sandboxName } from "../../kernel/mod.ts";
import { ClientSocket, SyscallError, systemClock } from "../../lib/sys/mod.ts";
import { own } from "../machine/mod.ts";
import { CHECK_MS } from "../../protocol/mod.ts";
import type { CheckTarget, HealthProbe } from "./running_check.ts";
import { TlsFailure, TlsLine } from "./tls_line.ts";

/** Maximum length of the interim answers, and of the status line after them. */
const HEAD_CHARACTERS = 16_384;
/** Answers such as 103 may precede the final one: RFC 9110, section 15.2. */
const INTERIM = /^(HTTP\/1\.[01] 1(?!01)\d\d[^]*?\r?\n\r?\n)+/;
const FINAL = /^HTTP\/1\.[01] (101|[02-9]\d\d)/;
/** Maximum time between two looks at a socket. */
const LOOK_MS = 200;

/** Connects from the network's sandbox, which has no way to anything but the network. Rules do not judge that. */
export function probeFrom(host: Pick<Host, "openNamed">): HealthProbe {
  return async (target) => {
    using socket = connect(host, target);
    try {
      return await converse(socket, target);
    } catch (error) {
      if (error instanceof TlsFailure) return `TLS failed: ${error.message}`;
      if (!(error instanceof SyscallError)) throw error;
      return error.errnoName === "ECONNREFUSED"
        ? "the connection was refused"
        : `the connection failed with ${error.errnoName}`;
    }
  };
}

function connect(host: Pick<Host, "openNamed">, { network, ip, port }: CheckTarget): ClientSocket {
  const sandbox = host.openNamed(sandboxName(network));
  if (sandbox === null) throw new Error(`The network ${network} is not set up`);
  try {
    return new ClientSocket(own(sandbox), { protocol: "tcp", address: IpAddress.parse(ip), port });
  } finally {
    sandbox.close();
  }
}

/** It reads only the status, and so follows no redirect. */
async function converse(socket: ClientSocket, target: CheckTarget): Promise<string | null> {
  const { ip, port, path, isHttps, host = `${ip}:${port}`, timeoutMs = CHECK_MS.usual } = target;
  const until = patience(timeoutMs);
  const late = `no response within ${timeoutMs / 1000} s`;
  if (!await until(() => socket.tcpState() === "established" || socket.receive() !== null)) {
    return late;
  }
  if (path === undefined) return null;
  using inTls = isHttps ? new TlsLine(socket, target.host) : null;
  const line = inTls === null ? socket : inTls;
  line.send(
    encodeUtf8(
      `GET ${path} HTTP/1.1\r\nHost: ${host}\r\nUser-Agent: agent-check\r\nConnection: close\r\n\r\n`,
    ),
  );
  let head = "";
  const finalStatus = (): string | undefined => FINAL.exec(head.replace(INTERIM, ""))?.[1];
  const hasHead = await until(() => {
    const bytes = line.receive();
    head += String.fromCharCode(...bytes?.subarray(0, HEAD_CHARACTERS) ?? []);
    const isForeign = !"HTTP/1.".startsWith(head.slice(0, 7)) || head.length >= HEAD_CHARACTERS;
    return bytes?.length === 0 || isForeign || finalStatus() !== undefined;
  });
  if (!hasHead) return late;
  // Closing with unread bytes sends a reset, which servers log.
  await patience(Math.min(timeoutMs, CHECK_MS.usual))(() => hasEnded(socket));
  const status = finalStatus();
  if (status === undefined) return "the response is not HTTP";
  return /^[23]/.test(status) ? null : `the status is ${status}`;
}

function hasEnded(socket: ClientSocket): boolean {
  try {
    return socket.receive()?.length === 0;
  } catch {
    return true;
  }
}

/** Makes a function that waits for a condition. It counts the pauses, not the time: a busy agent must not fail a workload. */
function patience(timeoutMs: number): (holds: () => boolean) => Promise<boolean> {
  let waitedMs = 0;
  return async (holds) => {
    while (!holds()) {
      if (waitedMs >= timeoutMs) return false;
      const pauseMs = Math.min(waitedMs + 5, LOOK_MS, timeoutMs - waitedMs);
      waitedMs += pauseMs;
      await new Promise<void>((resolve) => systemClock.schedule(pauseMs, resolve));
    }
    return true;
  };
}
