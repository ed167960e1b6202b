import { type Observation, ROLLOUT_STATES } from "../../health/mod.ts";
import { family, type Sample } from "./exposition.ts";

/** The leader's series of the newest rollout. */
export function* ofRollout({ rollout }: Observation): Iterable<string> {
  if (rollout === undefined) return;
  const { version, state, wave, hosts } = rollout;
  yield family("rollout_wave", "The newest wave of the rollout, with its version and state.", [
    wave,
    { version, state },
  ]);
  yield family(
    "rollout_hosts",
    "Hosts in the rollout, by state.",
    ...Object.keys(ROLLOUT_STATES).map((
      state,
    ): Sample => [hosts.filter((host) => host.state === state).length, { state }]),
  );
}
