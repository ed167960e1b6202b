/** The scene of the tests of loans: a till has missed epochs, and its back office has not. */
import { present } from "../../../src/base/mod.ts";
import {
  decodeMessage,
  encodeMessage,
  type KeyMessage,
} from "../../../src/host/offline/keys/message.ts";
import type { Host } from "./host.ts";
import { type Datagram, Site } from "./site.ts";

export interface Scene {
  readonly site: Site;
  readonly till: Host;
  readonly office: Host;
  /** It has missed the same epochs as the till. */
  readonly scale: Host;
}

/** Only the office has followed the rotations. No host has a leader, and none has booted yet. */
export function afterWeekend(rotations: number, before: (scene: Scene) => void = () => {}): Scene {
  const site = new Site(1, 3);
  const [till, office, scale] = site.hosts as [Host, Host, Host];
  const scene = { site, till, office, scale };
  site.cut(till, scale);
  before(scene);
  for (let left = rotations; left > 0; left--) {
    site.leader.rotate();
    site.retire({ isTimeUp: true });
    site.run(200);
  }
  site.cut(office);
  return scene;
}

export const messageOf = ({ bytes }: Datagram): KeyMessage =>
  present(decodeMessage(bytes), "a message").message;
export const lendsOf = (datagram: Datagram) =>
  messageOf(datagram).chainedLends ?? messageOf(datagram).hybridLends ?? messageOf(datagram).lends;
export const loansIn = ({ recording }: Site): readonly Datagram[] => recording.filter(lendsOf);
export const epochTo = (from: Host, to: Host): number | undefined =>
  from.memory.sending.get(to.nodeId)?.epoch;

/** From now on, the messages of a host are changed before it signs them. */
export function rewrite(site: Site, host: Host, change: (message: KeyMessage) => KeyMessage): void {
  const send = site.send.bind(site);
  site.send = (bytes, from, to) => {
    if (from !== host.vtepAddress) return send(bytes, from, to);
    const message = change(messageOf({ bytes, from, to }));
    send(encodeMessage(message, present(host.projection, "a projection"), host.signer), from, to);
  };
}
