import { messageOf } from "../../base/mod.ts";
import type { Attachment, AttachmentRequest } from "../../model/mod.ts";
import { socketPath } from "./api/api_caller.ts";
import { encodeRequest, HttpResponseReader } from "./api/http_text.ts";
import { CommandError, connectError, errnoNameOf, refusalOf } from "./errors.ts";
import { EXIT_CODES } from "./exit.ts";
import type { BlockingStream, ExecHost, Ports } from "./ports.ts";
import { note } from "./print.ts";

/** A command, and how it is attached. */
export interface Workload
  extends Pick<AttachmentRequest, "name" | "aliases" | "publish" | "networks"> {
  readonly runDir: string;
  readonly argv: readonly string[];
  /** `workloads`: it finds others by their names. `host`: it keeps the host's `/etc/resolv.conf`. */
  readonly names: "workloads" | "host";
}

const READ_BYTES = 64 * 1024;

/**
 * Becomes the command, in a namespace that the agent has attached. The connection of that request stays open in
 * the command and its children, as their lease. It is a unix socket, so it also works from the new namespace.
 *
 * @returns never; it throws when it fails
 */
export async function becomeWorkload(ports: Ports, workload: Workload): Promise<never> {
  const { runDir, argv, names, ...attachment } = workload;
  const { process } = ports;
  const host = await ports.execHost();
  const stream = connect(host, socketPath(runDir));
  try {
    return host.becomeCommand({
      argv,
      keepFds: [stream.fd],
      prepare: () => {
        const { dns } = openLease(stream, { ...attachment, pid: process.pid, lease: true });
        if (names === "workloads") useNames(ports, host, dns, runDir);
      },
    });
  } catch (error) {
    throw explained(error, argv[0] ?? "");
  } finally {
    // This ends the lease, and with it the endpoint.
    stream.close();
  }
}

function connect(host: ExecHost, path: string): BlockingStream {
  try {
    return host.connectUnix(path);
  } catch (error) {
    throw connectError(path, error);
  }
}

/** Has the command ask the agent for names. A host without a `resolv.conf` has no place for that. */
function useNames(
  ports: Ports,
  host: ExecHost,
  dns: Attachment["dns"],
  runDir: string,
): void {
  try {
    host.useResolvConf(resolvConf(dns), runDir);
  } catch (error) {
    if (errnoNameOf(error) !== "ENOENT") throw error;
    note(
      ports,
      "The command cannot resolve workload names because this host has no /etc/resolv.conf. " +
        "Create an empty one",
    );
  }
}

/** resolv.conf(5). */
export function resolvConf({ nameservers, search = [], options }: Attachment["dns"]): string {
  const lines = [
    ...nameservers.map((address) => `nameserver ${address}`),
    ...(search.length > 0 ? [`search ${search.join(" ")}`] : []),
    ...(options.length > 0 ? [`options ${options.join(" ")}`] : []),
  ];
  return ["# Written by `agent`.", ...lines, ""].join("\n");
}

/** Returns the attachment when it is made. No data follows it in the answer. */
function openLease(stream: BlockingStream, request: AttachmentRequest): Attachment {
  stream.write(encodeRequest({ method: "POST", target: "/v1/attachments", body: request }));
  const response = new HttpResponseReader();
  for (;;) {
    const bytes = stream.read(READ_BYTES);
    if (bytes.length === 0) response.end();
    else response.push(bytes);
    if (response.status === 201 && response.body.includes("\n")) return JSON.parse(response.body);
    if (response.isComplete) throw refusalOf(response.status ?? 0, response.body);
  }
}

function explained(error: unknown, program: string): unknown {
  const errno = errnoNameOf(error);
  const call = error instanceof Error ? Reflect.get(error, "call") : null;
  if (call === "unshare" && errno === "EPERM") {
    return new CommandError(
      EXIT_CODES.failed,
      "Only root may create a network namespace. Run this as root, for example with sudo",
      { cause: error },
    );
  }
  if (call === "open" && errno === "EROFS") {
    return new CommandError(
      EXIT_CODES.failed,
      "Cannot disable forwarding in the workload's namespace: /proc/sys is read-only. " +
        "Set ProtectKernelTunables=no in the unit that runs `agent exec`",
      { cause: error },
    );
  }
  if (call !== "execvpe") return error;
  if (errno === "ENOENT" || errno === "ENOTDIR") {
    return new CommandError(
      EXIT_CODES.noCommand,
      `${program}: command not found, or the interpreter in its #! line is missing`,
      { cause: error },
    );
  }
  const reason = messageOf(error);
  return new CommandError(EXIT_CODES.cannotRun, `${program} cannot be run: ${reason}`, {
    cause: error,
  });
}
