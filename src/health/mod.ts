/**
 * Says what needs a look, what it means, and which command helps. `agent status`, `agent doctor`, the dashboard and
 * the alert rules all take their words from here.
 *
 * Everything is pure. An {@linkcode Observation} holds answers of the API. A part that is absent gives no notice: a
 * worker knows only itself, and an operator's machine knows only the cluster.
 *
 * - `fault_table.ts`: the words of each kind of fault that a host finds; `fault_notices.ts` applies them
 * - `wording.ts`: the words of the other notices
 * - `host_notices.ts`, `cluster_notices.ts`, `clock_notices.ts`: when a notice is due
 * - `alerts.ts`: the same for Prometheus
 * - `checkup.ts`: a line for each subject, also for those that are well
 *
 * ```ts
 * import { headlineOf, noticesOf, type Observation } from "./mod.ts";
 *
 * function report(observation: Observation): string[] {
 *   const notices = noticesOf(observation);
 *   return [headlineOf(notices), ...notices.map(({ title, text }) => `${title}. ${text}`)];
 * }
 * ```
 *
 * @module
 */
export { watchedOperators, watchedTokens } from "./expiry/access_notices.ts";
export { type Alert, alerts } from "./alerts.ts";
export { type CheckupLine, checkupOf } from "./checkup.ts";
export { lackingNotices, nodeFaultNotices } from "./cluster_notices.ts";
export type { HealthSubject, Notice, Observation, SeenDevices } from "./notice.ts";
export { headlineOf, leaderTimeMs, noticesOf } from "./notices.ts";
export { offlineCheckupOf } from "./offline_checkup.ts";
export { formatLine, lineWords, roundTripWords, wayWords } from "./path_words.ts";
export { countedNetworks, formatRefused, refusalNotices } from "./rule_notices.ts";
export { tcpNotices } from "./site_notices.ts";
export { upgradeNotices } from "./upgrade_notices.ts";
export { listed } from "./wording.ts";
export { isMostlySilent, isRolloutBusy, progressOf, ROLLOUT_STATES } from "./rollout_notices.ts";
export { formatSwitchover } from "./network_notices.ts";
