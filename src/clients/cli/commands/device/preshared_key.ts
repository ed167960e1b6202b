/** Decides whether a new file gets a pre-shared key, and generates it. */
import { presharedKeyObstacle } from "../../../../protocol/mod.ts";
import type { DeviceAccessView, DeviceView } from "../../../../protocol/schema/mod.ts";
import { flag, type Results } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";

/** Options of the commands that issue a file. */
export const presharedKeyOptions = {
  presharedKey: flag(
    "--preshared-key",
    "Generate a pre-shared key, and put it in the file (default, except with --public-key).",
  ),
  noPresharedKey: flag(
    "--no-preshared-key",
    "Issue this file, and later ones, without a pre-shared key.",
  ),
};

/** What a file is issued for. */
export interface FileSubject {
  readonly access: DeviceAccessView;
  /** The device, if this is a renewal. */
  readonly before?: DeviceView;
}

/** The pre-shared key of a new file. */
export interface PresharedKeyChoice {
  /** Null removes the device's present key. Undefined leaves the field out, which older managers require. */
  readonly key: string | null | undefined;
  /** Why the file lacks a key, or has one that its reader may not expect. */
  readonly warning?: string;
}

/**
 * With `--public-key`, the key is opt-in: such a file has no secret otherwise, and may be sent in the clear.
 *
 * @throws {CommandError}
 */
export function choosePresharedKey(
  { access, before }: FileSubject,
  options: Results<typeof presharedKeyOptions> & { readonly publicKey: string | undefined },
): PresharedKeyChoice {
  const { presharedKey, noPresharedKey, publicKey } = options;
  if (presharedKey && noPresharedKey) {
    throw new CommandError(
      EXIT_CODES.usage,
      "--preshared-key cannot be combined with --no-preshared-key",
    );
  }
  if (noPresharedKey) {
    const { presharedKeySupport = "managers-outdated" } = access;
    return { key: presharedKeySupport === "managers-outdated" ? undefined : null };
  }
  if (before?.declinesPresharedKey && !presharedKey) {
    return {
      key: null,
      warning: "As before, the file has no pre-shared key. To get one, add --preshared-key.",
    };
  }
  if (publicKey !== undefined && !presharedKey) return { key: undefined };
  const obstacle = presharedKeyObstacle(access);
  if (obstacle === null) {
    const key = crypto.getRandomValues(new Uint8Array(32)).toBase64();
    if (presharedKey || before === undefined || before.hasPresharedKey) return { key };
    return {
      key,
      warning:
        "Unlike the old file, this one has a PresharedKey line. If the device cannot use it, renew again with --no-preshared-key.",
    };
  }
  if (presharedKey) {
    throw new CommandError(
      EXIT_CODES.failed,
      `Cannot issue a pre-shared key.\nUpgrade ${obstacle} to 0.9.0 or later, or leave out --preshared-key`,
    );
  }
  return {
    key: undefined,
    warning:
      `The file has no pre-shared key. To get one, upgrade ${obstacle} to 0.9.0 or later, and issue a new file.`,
  };
}
