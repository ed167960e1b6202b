import { endpointOfAlias } from "../../kernel/mod.ts";
import { Connection, dumpLinks } from "../../lib/netlink/mod.ts";
import {
  bootId,
  namespaceCookie,
  type NetworkNamespace,
  openNetlinkSocket,
} from "../../lib/sys/mod.ts";

/**
 * Names the namespaces of workloads, so that a restarted agent finds them again. A key has the boot's id and the
 * namespace's cookie. Before Linux 5.14 it has the inode instead, which a new namespace may get when the old one is gone.
 */
export class NamespaceKeys {
  /** Begins all keys of this boot. */
  readonly prefix: string = `${bootId()}/`;
  readonly #cookieOf: typeof namespaceCookie;

  /** Tests give the answer of an older kernel. */
  constructor(cookieOf: typeof namespaceCookie = namespaceCookie) {
    this.#cookieOf = cookieOf;
  }

  /** Equal for all ways to one namespace. */
  of(namespace: NetworkNamespace): string {
    return this.prefix + (this.#cookieOf(namespace) ?? `inode-${namespace.identity.inode}`);
  }

  /**
   * Whether a namespace that no user has named is the one that got this key. An inode alone could be a stranger's, who
   * would then be attached to the network. So the namespace must also still have the interface of an endpoint.
   */
  proves(key: string, namespace: NetworkNamespace): boolean {
    if (this.of(namespace) !== key) return false;
    return this.#cookieOf(namespace) !== null || hasEndpoint(namespace);
  }
}

function hasEndpoint(namespace: NetworkNamespace): boolean {
  const connection = new Connection(openNetlinkSocket({ family: "route", namespace }));
  try {
    return connection.dump(dumpLinks()).some(({ alias }) => endpointOfAlias(alias) !== null);
  } finally {
    connection.close();
  }
}
