import { decodeBase64url, encodeBase64url, type Id } from "../base/mod.ts";
import type { InstalledEpochs, InstalledNetwork, ProjectedHolder } from "../model/mod.ts";

/** What a holder has reported; null: nothing, or it has left. */
export type HolderReport = Omit<InstalledEpochs, "nodeId"> | null;

/**
 * An {@linkcode InstalledNetwork} as it is sent. Nearly all holders report the same, so each report is listed once. The
 * projection has the holders already, so they are known by their places.
 */
export interface PackedInstalled {
  /** Which network. */
  readonly networkId: Id;
  /** Each different report. */
  readonly reports: readonly HolderReport[];
  /** For each holder the place of its report, in as few bits as all places need, lowest bit first; base64url. */
  readonly choices: string;
}

/** The epochs with which a holder may send to the host that has made this report. */
export function receivedFrom(
  { epochs, upTo, except = [] }: NonNullable<HolderReport>,
  sender: Pick<ProjectedHolder, "nodeId" | "revision">,
): readonly number[] {
  // A host that reported before the sender's last change cannot receive from it, whatever epochs it has.
  if (upTo < sender.revision) return [];
  if (except.length === 0) return epochs;
  return epochs.filter((epoch) =>
    !except.some((refused) => refused.nodeId === sender.nodeId && refused.epoch === epoch)
  );
}

/** Packs the reports of a network: one for each holder of its keys, in their order. */
export function packInstalled(networkId: Id, byHolder: readonly HolderReport[]): PackedInstalled {
  const reports: HolderReport[] = [];
  const places = new Map<string, number>();
  let place = 0;
  const chosen = byHolder.map((report, at) => {
    if (report === byHolder[at - 1]) return place;
    const text = JSON.stringify(report);
    place = places.get(text) ?? reports.push(report) - 1;
    places.set(text, place);
    return place;
  });
  const width = widthOf(reports);
  const bytes = new Uint8Array(Math.ceil(chosen.length * width / 8));
  for (let at = 0; at < chosen.length * width; at++) {
    const bit = (chosen[Math.floor(at / width)] ?? 0) >> at % width & 1;
    bytes[at >> 3] = (bytes[at >> 3] ?? 0) | bit << at % 8;
  }
  return { networkId, reports, choices: encodeBase64url(bytes) };
}

/** Unpacks them, with the holders of that network in the same projection. */
export function unpackInstalled(
  { networkId, reports, choices }: PackedInstalled,
  holders: readonly { readonly nodeId: Id }[],
): InstalledNetwork {
  const width = widthOf(reports);
  const bytes = decodeBase64url(choices);
  const members: InstalledEpochs[] = [];
  for (const [holder, { nodeId }] of holders.entries()) {
    let place = 0;
    for (let bit = 0, at = holder * width; bit < width; bit++, at++) {
      place |= ((bytes[at >> 3] ?? 0) >> at % 8 & 1) << bit;
    }
    const report = reports[place];
    if (!report) continue;
    const { epochs, upTo, except } = report;
    members.push(except ? { nodeId, epochs, upTo, except } : { nodeId, epochs, upTo });
  }
  return { networkId, members };
}

/** Bits for each holder: none while all report the same. */
function widthOf(reports: readonly HolderReport[]): number {
  return reports.length < 2 ? 0 : 32 - Math.clz32(reports.length - 1);
}
