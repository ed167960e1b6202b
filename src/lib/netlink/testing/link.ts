import type { Link } from "../mod.ts";

/** A link that is down, without a name or anything else. Tests change what matters to them. */
export const LINK: Link = {
  index: 0,
  name: "",
  deviceType: 1,
  flags: 0,
  up: false,
  lowerUp: false,
  loopback: false,
  address: null,
  mtuBytes: 1500,
  master: null,
  group: 0,
  gsoMaxSegments: 65_535,
  alias: null,
  linkIndex: null,
  linkNamespaceId: null,
  info: null,
  bridgePort: null,
  statistics: null,
};
