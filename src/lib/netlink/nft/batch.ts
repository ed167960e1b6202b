import { NLM_F_REQUEST } from "../constants.ts";
import type { Request } from "../request.ts";
import * as c from "./constants.ts";

/** Begins a batch: nf_tables does all its requests or none. The kernel answers this one only if all fail. */
export const BATCH_BEGIN: Request = mark(c.NFNL_MSG_BATCH_BEGIN, "commit changes of nf_tables");

/** Ends the batch. */
export const BATCH_END: Request = mark(c.NFNL_MSG_BATCH_END, "end changes of nf_tables");

function mark(type: number, what: string): Request {
  const payload = Uint8Array.of(0, 0, 0, c.NFNL_SUBSYS_NFTABLES);
  return { describe: () => what, type, flags: NLM_F_REQUEST, payload };
}
