/** What an agent leaves to the next one of this boot. Without it, a restart would lead packets to a dead peer, or to a former router. */
import { decodeUtf8, encodeUtf8 } from "../../base/mod.ts";
import type { PeerLiveness } from "../../model/mod.ts";
import type { PeerVerdict } from "./network_echoes.ts";
import { decodeTakeover } from "./notice.ts";

/** The content of `LIVENESS_FILE`. */
export interface KeptLiveness {
  readonly liveness: PeerLiveness;
  /** By `livenessKey`. */
  readonly verdicts: ReadonlyMap<string, PeerVerdict>;
}

export function encodeLiveness(
  { liveness: { unreachable, unheard, unfit, takeovers }, verdicts }: KeptLiveness,
): Uint8Array {
  return encodeUtf8(JSON.stringify({
    unreachable: [...unreachable],
    unheard: [...unheard],
    unfit: [...unfit],
    takeovers: [...takeovers],
    verdicts: [...verdicts],
  }));
}

/** A missing or damaged file knows nothing. The host then finds all out again. */
export function decodeLiveness(bytes: Uint8Array | null): KeptLiveness {
  try {
    const kept = JSON.parse(decodeUtf8(bytes ?? new Uint8Array()));
    const takeovers = [...new Map<string, unknown>(kept.takeovers)].flatMap(([prefix, value]) => {
      const takeover = decodeTakeover(value);
      return takeover ? [[prefix, takeover] as const] : [];
    });
    return {
      liveness: {
        unreachable: new Set(kept.unreachable),
        unheard: new Set(kept.unheard),
        unfit: new Set(kept.unfit),
        takeovers: new Map(takeovers),
      },
      verdicts: new Map(kept.verdicts),
    };
  } catch {
    return {
      liveness: {
        unreachable: new Set(),
        unheard: new Set(),
        unfit: new Set(),
        takeovers: new Map(),
      },
      verdicts: new Map(),
    };
  }
}
