import { isOptionUnset, NETWORK_OPTIONS, OPTION_NAMES } from "../../../../protocol/mod.ts";
import type { NetworkSpec, SpecChange } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { isUnknownToAgent } from "../../api/version_mismatch.ts";
import { RefusedError } from "../../errors.ts";

type OptionName = (typeof OPTION_NAMES)[number];

/**
 * Writes specifications to a leader of any release. An export lists unset options too, and an older leader rejects those
 * that it does not know. None of its networks can have such an option, so leaving it out changes nothing.
 */
export class SpecWriter {
  readonly #agent: Pick<AgentClient, "putNetworkSpec">;
  /** The options that the leader has rejected. A limited operator may not read the cluster's format level. */
  readonly #unknown = new Set<OptionName>();

  constructor(agent: Pick<AgentClient, "putNetworkSpec">) {
    this.#agent = agent;
  }

  /** As {@linkcode AgentClient.putNetworkSpec}. @throws {RefusedError} `upgrade-needed` if the leader lacks an option that is set */
  async put(...[spec, ...rest]: Parameters<AgentClient["putNetworkSpec"]>): Promise<SpecChange> {
    for (;;) {
      try {
        return await this.#agent.putNetworkSpec(this.#withoutUnknown(spec), ...rest);
      } catch (error) {
        const name = unknownOptionIn(error);
        if (name === undefined) throw error;
        if (!isOptionUnset(name, spec[name])) throw upgradeNeeded(name);
        if (this.#unknown.has(name)) throw error;
        this.#unknown.add(name);
      }
    }
  }

  #withoutUnknown(spec: NetworkSpec): NetworkSpec {
    const sent = { ...spec };
    for (const name of this.#unknown) if (isOptionUnset(name, spec[name])) delete sent[name];
    return sent;
  }
}

function unknownOptionIn(error: unknown): OptionName | undefined {
  if (!(error instanceof RefusedError) || !isUnknownToAgent(error)) return undefined;
  return OPTION_NAMES.find((name) => error.problem.field === `/${name}`);
}

function upgradeNeeded(name: OptionName): RefusedError {
  return new RefusedError({
    code: "upgrade-needed",
    field: `/${name}`,
    detail: `${NETWORK_OPTIONS[name].what} requires a newer version of agent than the leader ` +
      `runs. Upgrade the managers, or remove \`${name}\` from the file`,
  });
}
