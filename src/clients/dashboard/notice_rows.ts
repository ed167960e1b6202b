import type { Notice } from "../../health/mod.ts";
import type { NoticeRow } from "./summary.ts";
import { clipped } from "./words.ts";

/** How the leader begins the text of a fault between two hosts. */
const PAIR_FAULT = /^(\S+), (\S+) to (\S+): (.+)$/s;

/** A notice as the page shows it. The title of a fault between two hosts names them and their network. */
export function noticeRow(notice: Notice): NoticeRow {
  const [, network, from = "", to = "", reason] = PAIR_FAULT.exec(notice.text) ?? [];
  if (reason === undefined) {
    return { ...notice, title: clipped(notice.title), text: clipped(notice.text) };
  }
  const beginsWithHost = reason.startsWith(from) || reason.startsWith(to);
  return {
    ...notice,
    title: clipped(`${notice.title} from ${from} to ${to} on the network ${network}`),
    text: clipped(beginsWithHost ? reason : reason.charAt(0).toUpperCase() + reason.slice(1)),
  };
}
