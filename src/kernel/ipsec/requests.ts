import { SecretBytes } from "../../base/mod.ts";
import { SA_KEY_BYTES, slotReqid } from "../../lib/esp/mod.ts";
import {
  addSa,
  deletePolicy,
  deleteSa,
  type NewSa,
  replacePolicy,
  type Request,
  updateLarvalSa,
  updateSaLimits,
} from "../../lib/netlink/mod.ts";
import { SOFT_LIMITS } from "./limits.ts";
import { blockSelector, type IpsecOperation, pairSelector, type PeerPolicy } from "./operation.ts";
import type { SaToMake } from "./slots/desired_sa.ts";
import {
  BLOCK_PRIORITY,
  blockIndex,
  PEER_PRIORITY,
  REPLAY_WINDOW,
  SA_ALGORITHM,
} from "./picture.ts";

/** An operation that one request about policies or SAs does, and that needs no key. */
export type XfrmOperation = Extract<
  IpsecOperation,
  {
    kind:
      | "set-block"
      | "delete-block"
      | "set-policy"
      | "delete-policy"
      | "delete-stray"
      | "limit-sa"
      | "delete-sa";
  }
>;

/** Its request. */
export function xfrmRequest(operation: XfrmOperation): Request {
  switch (operation.kind) {
    case "set-block": {
      const { block } = operation;
      const { direction } = block;
      return replacePolicy({
        direction,
        selector: blockSelector(block),
        priority: BLOCK_PRIORITY,
        action: "block",
        icmp: direction === "out",
        index: blockIndex(block),
      });
    }
    case "delete-block": {
      const { block } = operation;
      return deletePolicy({ direction: block.direction, selector: blockSelector(block) });
    }
    case "set-policy":
      return replacePolicy(peerPolicy(operation.policy));
    case "delete-policy": {
      const { direction, source, destination, port } = operation.policy;
      return deletePolicy({ direction, selector: pairSelector(source, destination, port) });
    }
    case "delete-stray":
      return deletePolicy(operation.policy);
    case "limit-sa": {
      const unused = new SecretBytes(crypto.getRandomValues(new Uint8Array(SA_KEY_BYTES)));
      return updateSaLimits({ ...newSa(operation.sa, unused), lifetimes: operation.limits });
    }
    case "delete-sa":
      return deleteSa(operation.place);
  }
}

function peerPolicy({ direction, source, destination, port, spi, slot }: PeerPolicy) {
  const template = { source, destination, spi, reqid: slotReqid(slot), mode: "transport" } as const;
  return {
    direction,
    selector: pairSelector(source, destination, port),
    priority: PEER_PRIORITY,
    action: "allow",
    // Without it the ICMP error that quotes a decrypted packet would leave in the clear.
    icmp: direction === "out",
    templates: [template],
  } as const;
}

/** The request that makes an SA, or fills a larval one. It has the key in it. */
export function saRequest(sa: SaToMake, key: SecretBytes, how: "add" | "fill"): Request {
  return how === "add" ? addSa(newSa(sa, key)) : updateLarvalSa(newSa(sa, key));
}

function newSa(sa: SaToMake, key: SecretBytes): NewSa {
  const { source, destination, spi, slot, port } = sa;
  const { names, icvBits } = SA_ALGORITHM;
  return {
    source,
    destination,
    spi,
    reqid: slotReqid(slot),
    mode: "transport",
    aead: { name: names[sa.cipher], key, icvBits },
    esn: true,
    windowPackets: REPLAY_WINDOW,
    selector: pairSelector(source, destination, port),
    lifetimes: SOFT_LIMITS,
  };
}
