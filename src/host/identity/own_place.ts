import { type Logger, messageOf } from "../../base/mod.ts";
import type { Projection } from "../../model/mod.ts";
import { siteOf } from "../../protocol/mod.ts";
import type { IdentityStore, NodeRecord } from "./identity.ts";

type Place = Pick<NodeRecord, "site" | "isAloneInSite">;

/** Where this node is. Its record keeps that, because a host that boots in a different network has no projection. */
export class OwnPlace {
  readonly #identity: IdentityStore;
  readonly #logger: Logger;
  #place: Place;
  #isSaved = true;

  constructor(identity: IdentityStore, logger: Logger) {
    this.#identity = identity;
    this.#logger = logger;
    this.#place = identity.readRecord();
  }

  get site(): string {
    return siteOf(this.#place);
  }

  /** Whether the cluster has other sites, and this one no other member. No peer then uses this host's own address. */
  get isAlone(): boolean {
    return this.#place.isAloneInSite === true;
  }

  /** Never throws: a full disk must not hold back a projection. */
  take({ node, sites }: Projection): void {
    const isAlone = sites !== undefined && sites.nearOnly.length === 0 &&
      !sites.hosts.some(({ nodeId, site }) => site === sites.own && nodeId !== node.id);
    if (this.#isSaved && siteOf(node) === this.site && isAlone === this.isAlone) return;
    this.#place = {
      ...(node.site !== undefined && { site: node.site }),
      ...(isAlone && { isAloneInSite: true }),
    };
    this.#isSaved = false;
    try {
      const { site: _, isAloneInSite: __, ...rest } = this.#identity.readRecord();
      this.#identity.writeRecord({ ...rest, ...this.#place });
      this.#isSaved = true;
    } catch (error) {
      this.#logger.warn("Cannot save this host's site", { reason: messageOf(error) });
    }
  }
}
