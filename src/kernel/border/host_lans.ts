import { type Cancel, Cidr } from "../../base/mod.ts";
import { dumpAddresses, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_IFADDR } from "../../lib/netlink/mod.ts";
import { notPublic, PUBLIC } from "../../protocol/mod.ts";
import { connected, type Host, type Namespace } from "../access/mod.ts";
import type { DesiredBorder } from "../round/mod.ts";

/** DHCPv6 gives a host a /128, although its link has at least this prefix. */
const IPV6_LINK_LENGTH = 64;

/** The prefixes of the host's links that look public, as that of nearly every LAN with IPv6 does. It listens only while a rule needs them. */
export class HostLans {
  readonly #options: { readonly host: Host; readonly namespace: Namespace };
  readonly #onNews: () => void;
  #cancelWatch: Cancel | null = null;
  #prefixes: readonly Cidr[] | null = null;

  /** @param onNews called when the host's addresses have changed */
  constructor(options: { readonly host: Host; readonly namespace: Namespace }, onNews: () => void) {
    this.#options = options;
    this.#onNews = onNews;
  }

  /** Undefined: no network has a rule for `outside:public`. */
  for({ names }: DesiredBorder): readonly Cidr[] | undefined {
    if (!Object.values(names).some((some) => some.includes(PUBLIC))) return void this.close();
    const { host, namespace } = this.#options;
    const hear = (): void => {
      this.#prefixes = null;
      this.#onNews();
    };
    this.#cancelWatch ??= host.watch(namespace, [RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_IFADDR], {
      onDatagram: (_, namespaceId) => namespaceId === null && hear(),
      onOverrun: hear,
    });
    return this.#prefixes ??= readPublicLans(host);
  }

  close(): void {
    this.#cancelWatch?.();
    this.#cancelWatch = this.#prefixes = null;
  }
}

/** The prefixes of the host's links that look public, ordered. */
export function readPublicLans(host: Host): readonly Cidr[] {
  const known = notPublic().map(Cidr.parse);
  const texts = connected(host, (connection) => connection.dump(dumpAddresses()))
    .filter(({ address }) => !known.some((one) => one.contains(address)))
    .map(({ address, prefixLength }) =>
      `${Cidr.containing(address, Math.min(prefixLength, IPV6_LINK_LENGTH))}`
    );
  return [...new Set(texts)].sort().map(Cidr.parse);
}
