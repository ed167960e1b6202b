/** A claim tells the leader which names and ports a workload has got from its host. All pure. */
import type { PublishedPort, PublishRequest } from "../../../model/mod.ts";
import type { HostError } from "../../host_error.ts";
import type { PlaceUse } from "../../ports.ts";

/** Ports as a request has them. */
export function publishOf(ports: readonly PublishedPort[]): readonly PublishRequest[] {
  return ports.map(({ hostAddress, ...port }) => ({
    ...port,
    ...(hostAddress !== null && { hostAddress }),
  }));
}

/** The use without what the leader's refusal points to. @throws the refusal, if it points to nothing of it */
export function withoutRefused(use: PlaceUse, refusal: HostError): PlaceUse {
  const [, part, position] = /\/(name|aliases|publish)\b(?:\/(\d+))?/.exec(refusal.field ?? "") ??
    [];
  const stays = (_: unknown, at: number): boolean =>
    position !== undefined && at !== Number(position);
  const { name, aliases, ports } = use;
  if (part === "name" && name !== null) return { ...use, name: null };
  if (part === "aliases" && !aliases.every(stays)) {
    return { ...use, aliases: aliases.filter(stays) };
  }
  if (part === "publish" && !ports.every(stays)) return { ...use, ports: ports.filter(stays) };
  throw refusal;
}
