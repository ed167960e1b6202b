/** The options of `docker network create` that mean the same here. `habits.ts` has hints for the others. */
import { DRIVER_OPTIONS, OVERLAY_DRIVERS, parseDriverOptions } from "../../../../protocol/mod.ts";
import { flag, map, option, repeatedOption, type Results, type Value } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";

/** Docker also accepts `-d=overlay`, where our parser leaves the sign in the value. */
function withoutEquals(text: string): string {
  return text.replace(/^=/, "");
}

/** A value that can only confirm what every network is. */
function overlayOnly(metavar: string, choices: readonly string[]): Value<void> {
  const read = (text: string): void => {
    if (choices.includes(withoutEquals(text))) return;
    throw new SyntaxError(
      `every network is a cluster-wide overlay: use ${choices.join(" or ")}, or leave it out`,
    );
  };
  return { metavar, choices, read };
}

const driverOption: Value<readonly [key: string, value: string]> = {
  metavar: "KEY[=VALUE]",
  read: (text) => {
    const [key = "", ...value] = withoutEquals(text).split("=");
    // Docker does not split at commas, so the second option would be lost in the first one's value.
    if (text.includes(",")) throw new SyntaxError("repeat --opt for each option, without commas");
    return [key, value.join("=")];
  },
  doubt: (text) =>
    /^encrypted=(false|no|off|0)$/i.test(withoutEquals(text))
      ? "As in Docker, --opt encrypted turns encryption on whatever its value. Omit it for an unencrypted network"
      : undefined,
};

/** Parameters of `agent network create`. */
export const dockerOptions = {
  driver: {
    ...option(
      "--driver",
      overlayOnly("DRIVER", OVERLAY_DRIVERS),
      "Accepted for compatibility with Docker.",
    ),
    short: "d",
  },
  driverOptions: {
    ...map(
      repeatedOption(
        "--opt",
        driverOption,
        `Set a Docker driver option: ${Object.values(DRIVER_OPTIONS).join(" or ")}.`,
      ),
      (pairs) => parseDriverOptions(Object.fromEntries(pairs)),
    ),
    short: "o",
  },
  scope: option(
    "--scope",
    overlayOnly("SCOPE", ["swarm", "global"]),
    "Accepted for compatibility with Docker.",
  ),
  attachable: flag("--attachable", "Accepted for compatibility with Docker."),
};

/** The settings that have both spellings. */
interface SharedSettings {
  readonly encrypted: boolean;
  readonly mtuBytes: number | undefined;
}

/** Merges `--opt` with `--encrypted` and `--mtu`. @throws {CommandError} if they conflict */
export function mergeDriverOptions(
  { driverOptions, encrypted, mtuBytes = driverOptions.mtuBytes }:
    & SharedSettings
    & Results<typeof dockerOptions>,
): SharedSettings {
  if (mtuBytes !== (driverOptions.mtuBytes ?? mtuBytes)) {
    throw new CommandError(
      EXIT_CODES.usage,
      `--mtu conflicts with --opt ${DRIVER_OPTIONS.mtu}. Specify only one`,
    );
  }
  return { encrypted: encrypted || driverOptions.encrypted, mtuBytes };
}
