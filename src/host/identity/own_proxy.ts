/** The HTTP proxy through which this host reaches managers. A service lacks the environment of the join, so a file keeps it. */
import { type Clock, decodeUtf8, encodeUtf8, isObject, messageOf } from "../../base/mod.ts";
import { type ProxySetting, useProxy } from "../../lib/tls/mod.ts";
import { scopeOf } from "../../protocol/mod.ts";
import { PROXY_FILE } from "../files/mod.ts";
import type { NodeFiles } from "../ports.ts";

/** Where the setting comes from. */
export interface ProxySources {
  /** That of this process. */
  readonly environment: Pick<Deno.Env, "get">;
  /** The state directory. */
  readonly files: NodeFiles;
  /** Time. */
  readonly clock: Clock;
  /** Gets the reason why a setting is ignored. */
  readonly warn: (text: string) => void;
}

/** For a new member: keeps the proxy of the environment, or that there is none, and uses it. */
export function keepProxy(sources: ProxySources): void {
  const setting = settingIn(sources.environment);
  if (use(() => setting, sources) && setting !== null) {
    sources.files.write(PROXY_FILE, encodeUtf8(JSON.stringify(setting)));
  } else sources.files.remove(PROXY_FILE);
}

/** For a member: uses the proxy of the environment, or else the kept one. */
export function resumeProxy(sources: ProxySources): void {
  use(() => settingIn(sources.environment) ?? readSetting(sources.files), sources);
}

/** The variable may be meant for other programs, so one that is not understood stops nothing. */
function use(setting: () => ProxySetting | null, { clock, warn }: ProxySources): boolean {
  try {
    useProxy(setting(), { clock, isNear: (ip) => scopeOf(ip) === "private" });
    return true;
  } catch (error) {
    warn(`No proxy is used: ${messageOf(error)}`);
    return false;
  }
}

function settingIn(environment: ProxySources["environment"]): ProxySetting | null {
  const read = (name: string): string =>
    environment.get(name) || environment.get(name.toLowerCase()) || "";
  const url = read("HTTPS_PROXY");
  return url === "" ? null : { url, exceptions: read("NO_PROXY") };
}

function readSetting(files: NodeFiles): ProxySetting | null {
  const bytes = files.read(PROXY_FILE);
  if (bytes === null) return null;
  try {
    const kept: unknown = JSON.parse(decodeUtf8(bytes));
    if (isObject(kept) && typeof kept.url === "string") {
      return { url: kept.url, exceptions: String(kept.exceptions ?? "") };
    }
  } catch {
    // The parser's words may quote the password.
  }
  throw new TypeError(`${PROXY_FILE} in the state directory is damaged: mend or delete it`);
}
