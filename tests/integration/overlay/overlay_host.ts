import assert from "node:assert/strict";
import { MachineHost } from "../../../src/host/machine/mod.ts";
import type { Namespace } from "../../../src/kernel/mod.ts";
import { Connection, createLink, type Transport } from "../../../src/lib/netlink/mod.ts";
import {
  inNamespace,
  isRunning,
  type NetworkNamespace,
  openNamespace,
  openNamespaceOfPid,
  SyscallError,
  type Watcher,
} from "../../../src/lib/sys/mod.ts";
import type { NamespaceIdentity, WorkloadTarget } from "../../../src/model/mod.ts";

/**
 * The machine as a host whose underlay is a namespace of the test. Its sandboxes have their own names, so that
 * several hosts can share one process and one `/run/netns`.
 */
export class TestHost extends MachineHost {
  readonly #hostPath: string;
  readonly #prefix: string;

  constructor(hostPath: string, prefix: string, watcher: Watcher) {
    super(watcher, {
      open: (target) => target.kind === "host" ? openNamespace(hostPath) : openTarget(target),
    });
    this.#hostPath = hostPath;
    this.#prefix = prefix;
  }

  override hostname(): string {
    return "host1";
  }

  override openHostNamespace(): NetworkNamespace {
    return openNamespace(this.#hostPath);
  }

  override openNamed(name: string): NetworkNamespace | null {
    return super.openNamed(this.#prefix + name);
  }

  override identifyNamed(name: string): NamespaceIdentity | null {
    return super.identifyNamed(this.#prefix + name);
  }

  /** The namespace of a tunnel is both one of the agent's own and a workload. */
  override openTarget(target: WorkloadTarget): Namespace | null {
    const [, name] = /^\/run\/netns\/(agent-.*\.devices)$/.exec(target.path ?? "") ?? [];
    return name === undefined ? super.openTarget(target) : this.openNamed(name);
  }

  override createNamed(name: string, prepare: (namespace: Namespace) => void): NetworkNamespace {
    return super.createNamed(this.#prefix + name, (namespace) => {
      addTunnels(this.openTransport(namespace));
      prepare(namespace);
    });
  }

  override deleteNamed(name: string): void {
    super.deleteNamed(this.#prefix + name);
  }

  override listNamed(): readonly string[] {
    const names = super.listNamed().filter((name) => name.startsWith(this.#prefix));
    return names.map((name) => name.slice(this.#prefix.length));
  }

  override readHostNetFile(name: string): string | null {
    const namespace = this.openHostNamespace();
    try {
      return inNamespace(namespace, () => super.readHostNetFile(name));
    } finally {
      namespace.close();
    }
  }
}

function openTarget(target: Exclude<WorkloadTarget, { kind: "host" }>): NetworkNamespace | null {
  if (target.kind === "handover") return null;
  if (target.kind === "path") return absentAsNull(() => openNamespace(target.path));
  if (!isRunning(target)) return null;
  return absentAsNull(() => openNamespaceOfPid(target.pid));
}

/** Links that every new namespace has if the kernel's tunnel modules are loaded. */
const TUNNELS = [
  "tunl0",
  "gre0",
  "gretap0",
  "erspan0",
  "ip_vti0",
  "ip6_vti0",
  "sit0",
  "ip6tnl0",
  "ip6gre0",
];

/** Adds bridges instead of tunnels: they use up the same interface numbers. */
function addTunnels(transport: Transport): void {
  const connection = new Connection(transport);
  try {
    const kind = { kind: "bridge" } as const;
    const results = connection.batch(TUNNELS.map((name) => createLink({ name, kind })));
    assert.deepEqual(results, TUNNELS.map(() => null));
  } finally {
    connection.close();
  }
}

function absentAsNull<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    const absent = ["ENOENT", "EINVAL", "ESRCH", "ENOTDIR"];
    if (error instanceof SyscallError && absent.includes(error.errnoName)) return null;
    throw error;
  }
}
