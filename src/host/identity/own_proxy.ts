/** The HTTP proxy through which this host reaches managers. A service lacks the environment of the join, so a file keeps it. */
import {
  type Clock,
  decodeUtf8,
  encodeUtf8,
  equalBytes,
  isObject,
  isSameJson,
  messageOf,
  shortageOf,
} from "../../base/mod.ts";
import { type ProxyPorts, type ProxySetting, proxyStatus, useProxy } from "../../lib/tls/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { faultIf, scopeOf } from "../../protocol/mod.ts";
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

const IN_FILE = `HTTPS_PROXY (then repeat \`agent join\`), or ${PROXY_FILE} in the state directory`;
const IN_ENVIRONMENT = "HTTPS_PROXY in the agent's environment";

/** For a new member: keeps the proxy of the environment, or that there is none, and uses it. */
export function keepProxy(sources: ProxySources): void {
  sources.files.remove(PROXY_FILE);
  replaceProxy(sources);
}

/** Keeps and uses the proxy of the environment, if it has one. @returns whether the file has changed */
export function replaceProxy(sources: ProxySources): boolean {
  const setting = settingIn(sources.environment);
  if (setting === null || !useVariable(setting, sources, {})) return false;
  const bytes = encodeUtf8(JSON.stringify(setting));
  if (equalBytes(bytes, sources.files.read(PROXY_FILE) ?? new Uint8Array())) return false;
  sources.files.write(PROXY_FILE, bytes);
  return true;
}

/**
 * For a member: uses the proxy of the environment, or else the kept one. A later change of the file replaces either, because
 * an agent that is no service has the environment of the first join.
 *
 * @returns a source of the proxy's faults
 */
export function resumeProxy(sources: ProxySources): () => readonly KnownFault[] {
  let kept: ProxySetting | null | undefined;
  let damage: string | null = null;
  const refresh = (): void => {
    try {
      const setting = readSetting(sources.files);
      if (!isSameJson(setting, kept)) use(setting, sources, { origin: IN_FILE, refresh });
      [kept, damage] = [setting, null];
    } catch (error) {
      if (shortageOf(error) !== null) return;
      const reason =
        `${PROXY_FILE} in the state directory is ignored. ${messageOf(error)}. Fix or ` +
        "delete the file";
      if (reason !== damage) sources.warn(reason);
      damage = reason;
    }
  };
  use(null, sources, { refresh });
  refresh();
  const given = settingIn(sources.environment);
  if (given !== null && !isSameJson(given, kept)) {
    useVariable(given, sources, { origin: IN_ENVIRONMENT, refresh });
  }
  return () => {
    const status = proxyStatus();
    const refusal = status?.passwordRefused
      ? `The proxy ${status.address} ${status.problem}`
      : null;
    return faultIf("proxy", damage ?? refusal);
  };
}

type Origin = Pick<ProxyPorts, "origin" | "refresh">;

function use(setting: ProxySetting | null, { clock }: ProxySources, origin: Origin): void {
  useProxy(setting, { ...origin, clock, isNear: (ip) => scopeOf(ip) === "private" });
}

/** The variable may be meant for other programs, so one that is not understood stops nothing. */
function useVariable(setting: ProxySetting, sources: ProxySources, origin: Origin): boolean {
  try {
    use(setting, sources, origin);
    return true;
  } catch (error) {
    sources.warn(`${messageOf(error)}. Ignoring the variable`);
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
  throw new TypeError('It is not JSON with a "url"');
}
