import { publishedAt } from "../base/mod.ts";
import type { PublishedPort, PublishRequest } from "../model/mod.ts";

/** The port that a request asks for, with all defaults. */
export function publishedPortOf(asked: PublishRequest): PublishedPort {
  const { mode = "host", protocol = "tcp", hostAddress, hostPort, port } = asked;
  return { mode, protocol, hostAddress: publishedAt(hostAddress), hostPort, port };
}
