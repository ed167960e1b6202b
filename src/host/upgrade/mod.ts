/**
 * The host's part of a rollout. The leader only chooses when to upgrade; the host verifies everything else. Start with
 * `upgrades.ts`.
 *
 * 1. {@linkcode Upgrades} verifies the offered release against the host's release keys, and downloads the program.
 * 2. When the leader permits it, the agent records the trial on disk and re-executes its own program.
 * 3. That process becomes the trial's supervisor ({@linkcode judge}). It runs the new program as a child and monitors
 *    it.
 * 4. If the trial passes, a single rename installs the new program. Until then, any other start runs the old program.
 * 5. A worker can still fall back to its previous program afterwards: see `fallback/fallback.ts`.
 *
 * Later releases must keep what the supervisor relies on: `run --begin-on stdin`, the environment variables and exit
 * code in `trial.ts`, `GET /v1/self` and `GET /v1/attachments`. Its probes also need:
 *
 * - attachments to keep their IDs, and `POST /v1/attachments` with `netns` and `lease`;
 * - an A record for `NAME.NETWORK.agent.internal`, where `NAME` is `10-64-0-7` for an unnamed workload;
 * - pings between workloads, on a network without rules;
 * - `Plugin.Activate` on Docker's plugin socket.
 *
 * A program that has just passed its trial inherits a running systemd watchdog, and must feed or stop it within two
 * minutes.
 *
 * A release that detects new problems must report them under new fault codes, because the codes in `regressions.ts`
 * fail its trial.
 *
 * @module
 */
export { fallbackOf, guarded, prepareInstall, restartIfAsked, upgradesIn } from "./assembly.ts";
export {
  deleteLimitsIfDowngraded,
  deleteTunnelsIfDowngraded,
  nextLacksConnectionLogs,
} from "./downgrade.ts";
export { judge } from "./judge.ts";
export { Upgrades } from "./upgrades.ts";
