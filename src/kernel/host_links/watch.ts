import type { Cancel } from "../../base/mod.ts";
import {
  decodeNotifications,
  type Notification,
  RT_SCOPE_LINK,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_LINK,
} from "../../lib/netlink/mod.ts";
import { isHostLink } from "../access/mod.ts";
import { isEndpointRoute } from "../networks/endpoint_routes.ts";
import type { OpenHost } from "./found.ts";

/** Hears of changes in the host that concern its links. A host without links watches nothing. */
export class HostWatch {
  readonly #options: OpenHost & { readonly onNews: () => void };
  #cancel: Cancel | null = null;
  #isStale = true;
  #settingNames: readonly string[] = [];
  /** Their values at the last reading, as text. */
  #settings = "";

  constructor(options: OpenHost & { readonly onNews: () => void }) {
    this.#options = options;
  }

  /** Whether something may have changed since {@linkcode begin}. */
  get isStale(): boolean {
    return this.#isStale;
  }

  readAgain(): void {
    this.#isStale = true;
  }

  /** Call it before the host is read, so that no later change is missed. */
  begin(aim: "watch" | "rest"): void {
    this.#isStale = false;
    if (aim === "rest") return this.close();
    const { host, namespace, onNews } = this.#options;
    const hear = (): void => {
      this.readAgain();
      onNews();
    };
    this.#cancel ??= host.watch(
      namespace,
      [RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE],
      {
        onDatagram: (datagram, namespaceId) => namespaceId === null && hasNews(datagram) && hear(),
        onOverrun: hear,
      },
    );
  }

  /** Takes the present values of these settings as right. The kernel notifies of no change of them. */
  keepSettings(names: readonly string[]): void {
    this.#settingNames = this.#cancel === null ? [] : names;
    this.#settings = this.#readSettings();
  }

  /** Looks at the settings. */
  poll(): void {
    if (this.#readSettings() !== this.#settings) this.readAgain();
  }

  close(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.keepSettings([]);
  }

  #readSettings(): string {
    const { host, namespace } = this.#options;
    const names = this.#settingNames;
    return names.length === 0 ? "" : JSON.stringify([...host.readSysctls(namespace, names)]);
  }
}

function hasNews(datagram: Uint8Array): boolean {
  try {
    return decodeNotifications(datagram).some(isNews);
  } catch {
    // A notification that cannot be decoded may be about anything.
    return true;
  }
}

/** Each pod brings a link, and a router's routes change all the time. Neither is news. */
function isNews(notification: Notification): boolean {
  if (notification.kind === "link") return isHostLink(notification.link);
  if (notification.kind !== "route") return notification.kind === "address";
  const { route, change } = notification;
  if (change === "removed" && route.scope === RT_SCOPE_LINK) return true;
  return isEndpointRoute(route) || route.destination.prefixLength === 0;
}
