/**
 * A host's half of a rollout. It believes the leader nothing but the moment.
 *
 * 1. {@linkcode Upgrades} verifies an offer against the host's release keys, and downloads the program.
 * 2. In its turn, the agent notes the trial on the disk, and starts its own program again, in the same process.
 * 3. That start is the {@linkcode judge}. It runs the new program as its child, and watches it.
 * 4. One rename replaces the program after a passed trial. Until then, any other start runs the old program as the agent.
 * 5. A worker can still return to its previous program afterwards: see `fallback/fallback.ts`.
 *
 * Later releases must keep what a judge uses: `run --begin-on stdin`, the variables and the exit code of
 * `trial.ts`, `GET /v1/self` and `GET /v1/attachments`. Its probes also need:
 *
 * - attachments to keep their ids, and `POST /v1/attachments` with `netns` and `lease`;
 * - an A record for `NAME.NETWORK.agent.internal`, where `NAME` is `10-64-0-7` for a workload without a name;
 * - pings between workloads, on a network without rules;
 * - `Plugin.Activate` on Docker's plugin socket.
 *
 * A program that has passed its trial inherits a running systemd watchdog, and must feed or stop it within two minutes.
 *
 * A release that detects more problems must report them with new fault codes: those in `regressions.ts` fail its trial.
 *
 * @module
 */
export { fallbackOf, guarded, prepareInstall, restartIfAsked, upgradesIn } from "./assembly.ts";
export { deleteLimitsIfDowngraded, deleteTunnelsIfDowngraded } from "./downgrade.ts";
export { judge } from "./judge.ts";
export { Upgrades } from "./upgrades.ts";
