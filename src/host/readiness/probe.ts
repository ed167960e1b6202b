import { encodeUtf8, IpAddress } from "../../base/mod.ts";
import { type Host, sandboxName } from "../../kernel/mod.ts";
import { ClientSocket, SyscallError, systemClock } from "../../lib/sys/mod.ts";
import { own } from "../machine/mod.ts";
import { CHECK_MS, type CheckTarget, type HealthProbe } from "./running_check.ts";

/** Length of `HTTP/1.1 200`. */
const STATUS_CHARACTERS = 12;
/** Maximum time between two looks at a socket. */
const LOOK_MS = 200;

/** Connects from the network's sandbox, which has no way to anything but the network. Rules do not judge that. */
export function probeFrom(host: Pick<Host, "openNamed">): HealthProbe {
  return async (target) => {
    using socket = connect(host, target);
    try {
      return await converse(socket, target);
    } catch (error) {
      if (!(error instanceof SyscallError)) throw error;
      return error.errnoName === "ECONNREFUSED"
        ? "the connection is refused"
        : `the connection fails with ${error.errnoName}`;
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
async function converse(
  socket: ClientSocket,
  { ip, port, path }: CheckTarget,
): Promise<string | null> {
  const until = patience();
  const late = `no answer comes within ${CHECK_MS / 1000} s`;
  if (!await until(() => socket.tcpState() === "established" || socket.receive() !== null)) {
    return late;
  }
  if (path === undefined) return null;
  socket.send(
    encodeUtf8(
      `GET ${path} HTTP/1.1\r\nHost: ${ip}:${port}\r\nUser-Agent: agent-check\r\nConnection: close\r\n\r\n`,
    ),
  );
  let head = "";
  const hasHead = await until(() => {
    const bytes = socket.receive();
    head += String.fromCharCode(...bytes?.subarray(0, STATUS_CHARACTERS) ?? []);
    return bytes?.length === 0 || head.length >= STATUS_CHARACTERS;
  });
  if (!hasHead) return late;
  // Closing with unread bytes sends a reset, which servers log.
  await until(() => hasEnded(socket));
  const [, status] = /^HTTP\/1\.[01] (\d{3})/.exec(head) ?? [];
  if (status === undefined) return "the answer is not HTTP";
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
function patience(): (holds: () => boolean) => Promise<boolean> {
  let waitedMs = 0;
  return async (holds) => {
    while (!holds()) {
      if (waitedMs >= CHECK_MS) return false;
      const pauseMs = Math.min(waitedMs + 5, LOOK_MS, CHECK_MS - waitedMs);
      waitedMs += pauseMs;
      await new Promise<void>((resolve) => systemClock.schedule(pauseMs, resolve));
    }
    return true;
  };
}
