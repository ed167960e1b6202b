import { encodeUtf8 } from "../../base/mod.ts";
import type { LeaderLink } from "./leader_link.ts";

/** Sends the leader the result of one of its orders. @throws when the leader has not taken it */
export async function answerOrder(
  link: Pick<LeaderLink, "request">,
  path: string,
  report: object,
  deadlineMs: number,
): Promise<void> {
  const { status } = await link.request({
    method: "POST",
    path,
    headers: { "content-type": "application/json" },
    body: encodeUtf8(JSON.stringify(report)),
    deadlineMs,
  });
  if (status !== 204) throw new Error(`the leader answered ${status}`);
}
