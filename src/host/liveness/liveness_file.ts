/** What an agent leaves to the next one of this boot. Without it, a restart would lead packets to a dead peer, or to a former router. */
import type { PeerLiveness } from "../../model/mod.ts";
import type { JsonFile } from "../files/mod.ts";
import type { PeerVerdict } from "./failure_detector.ts";
import { decodeTakeover } from "./notice.ts";

/** What a host knows of its peers and routers. */
export interface KeptLiveness {
  readonly liveness: PeerLiveness;
  /** By `livenessKey`. */
  readonly verdicts: ReadonlyMap<string, PeerVerdict>;
}

/** The content of `LIVENESS_FILE`. */
export interface StoredLiveness {
  readonly unreachable?: readonly string[];
  readonly suspected?: readonly string[];
  readonly unheard?: readonly string[];
  readonly unfit?: readonly string[];
  readonly takeovers?: readonly (readonly [prefix: string, takeover: unknown])[];
  readonly verdicts?: readonly (readonly [key: string, verdict: PeerVerdict])[];
}

export function encodeLiveness(
  { liveness: { unreachable, suspected, unheard, unfit, takeovers }, verdicts }: KeptLiveness,
): StoredLiveness {
  return {
    unreachable: [...unreachable],
    ...(suspected && { suspected: [...suspected] }),
    unheard: [...unheard],
    unfit: [...unfit],
    takeovers: [...takeovers],
    verdicts: [...verdicts],
  };
}

/** A missing or damaged file knows nothing. The host then finds all out again. */
export function readLiveness(file: JsonFile<StoredLiveness>): KeptLiveness {
  return file.tryRead(decodeLiveness) ?? decodeLiveness({});
}

function decodeLiveness(kept: StoredLiveness): KeptLiveness {
  const takeovers = [...new Map(kept.takeovers)].flatMap(([prefix, value]) => {
    const takeover = decodeTakeover(value);
    return takeover ? [[prefix, takeover] as const] : [];
  });
  return {
    liveness: {
      unreachable: new Set(kept.unreachable),
      ...(kept.suspected && { suspected: new Set(kept.suspected) }),
      unheard: new Set(kept.unheard),
      unfit: new Set(kept.unfit),
      takeovers: new Map(takeovers),
    },
    verdicts: new Map(kept.verdicts),
  };
}
