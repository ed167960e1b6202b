import { encodeUtf8, type Frame } from "../../base/mod.ts";
import type { QuestionKind, ReportOf } from "../../model/mod.ts";
import { QUESTIONS } from "../../protocol/mod.ts";
import type { LeaderLink } from "./leader_link.ts";

/** What a host does for each question of the leader. A handler ignores a header that is no order. */
export type OrderHandlers = Readonly<Record<QuestionKind, (header: Frame["header"]) => void>>;

/** Sends the leader the result of one of its orders. @throws when the leader has not taken it */
export async function answerOrder<Kind extends QuestionKind>(
  link: Pick<LeaderLink, "request">,
  kind: Kind,
  report: ReportOf<Kind>,
): Promise<void> {
  const { path, reportMs } = QUESTIONS[kind];
  const { status } = await link.request({
    method: "POST",
    path,
    headers: { "content-type": "application/json" },
    body: encodeUtf8(JSON.stringify(report)),
    deadlineMs: reportMs,
  });
  if (status !== 204) throw new Error(`the leader answered ${status}`);
}
