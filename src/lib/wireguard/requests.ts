import type { Cidr, SecretBytes } from "../../base/mod.ts";
import {
  addressFamily,
  AttributeReader,
  AttributeWriter,
  DecodeError,
  type Dump,
  NLM_F_ACK,
  NLM_F_DUMP,
  NLM_F_REQUEST,
  type Query,
  type Request,
} from "../netlink/mod.ts";
import * as c from "./constants.ts";
import { decodeState, type WireGuardState } from "./state.ts";

/** The link that a request is for. */
export interface WireGuardLink {
  /** The result of {@linkcode getWireGuardFamily}. It changes when the module is reloaded. */
  readonly familyId: number;
  /** The link's name. */
  readonly name: string;
}

/** Asks for the message type that the kernel has assigned to WireGuard; `ENOENT` without the module. */
export function getWireGuardFamily(): Query<number> {
  return {
    answer: "one",
    describe: () => `get the netlink family ${c.WG_GENL_NAME}`,
    type: c.GENL_ID_CTRL,
    flags: NLM_F_REQUEST,
    payload: begin(c.CTRL_CMD_GETFAMILY).string(c.CTRL_ATTR_FAMILY_NAME, c.WG_GENL_NAME).finish(),
    decode({ payload }) {
      const reader = new AttributeReader(payload, c.GENL_HDRLEN);
      while (reader.next()) if (reader.type === c.CTRL_ATTR_FAMILY_ID) return reader.u16();
      throw new DecodeError(`The netlink family ${c.WG_GENL_NAME} has no ID`);
    },
  };
}

/** Sets the link's own key and UDP port. A link that is down binds the port when it goes up. @throws {RangeError} */
export function setListener(link: WireGuardLink, privateKey: SecretBytes, port: number): Request {
  return change(
    link,
    `set the key and port ${port}`,
    (writer) =>
      writer.bytes(c.WGDEVICE_A_PRIVATE_KEY, checkKey(privateKey.reveal()))
        .u16(c.WGDEVICE_A_LISTEN_PORT, port),
  );
}

/**
 * Adds a peer, or replaces its allowed addresses. An existing peer keeps its session, even with a different pre-shared key.
 * Without `presharedKey`, it also keeps the one that it has.
 *
 * @throws {RangeError}
 */
export function setPeer(
  link: WireGuardLink,
  publicKey: string,
  allowed: Cidr,
  presharedKey?: SecretBytes,
): Request {
  return changePeer(
    link,
    "set",
    publicKey,
    (writer) => {
      if (presharedKey) writer.bytes(c.WGPEER_A_PRESHARED_KEY, checkKey(presharedKey.reveal()));
      writer.u32(c.WGPEER_A_FLAGS, c.WGPEER_F_REPLACE_ALLOWEDIPS)
        .flaggedNest(c.WGPEER_A_ALLOWEDIPS, () =>
          writer.flaggedNest(
            0,
            () =>
              writer.u16(c.WGALLOWEDIP_A_FAMILY, addressFamily(allowed.family))
                .ip(c.WGALLOWEDIP_A_IPADDR, allowed.address)
                .u8(c.WGALLOWEDIP_A_CIDR_MASK, allowed.prefixLength),
          ));
    },
  );
}

/** Deletes a peer and its session, if it exists. This takes the kernel several milliseconds. @throws {RangeError} */
export function deletePeer(link: WireGuardLink, publicKey: string): Request {
  return changePeer(
    link,
    "delete",
    publicKey,
    (writer) => writer.u32(c.WGPEER_A_FLAGS, c.WGPEER_F_REMOVE_ME),
  );
}

/** Asks for a link's configuration. Pass the result to `joinWireGuardDump`. */
export function dumpWireGuard({ familyId, name }: WireGuardLink): Dump<WireGuardState> {
  return {
    answer: "many",
    describe: () => `dump WireGuard link ${name}`,
    type: familyId,
    flags: NLM_F_REQUEST | NLM_F_ACK | NLM_F_DUMP,
    payload: begin(c.WG_CMD_GET_DEVICE).string(c.WGDEVICE_A_IFNAME, name).finish(),
    decode: decodeState,
  };
}

type Write = (writer: AttributeWriter) => void;

function changePeer(link: WireGuardLink, verb: string, publicKey: string, write: Write): Request {
  const key = checkKey(Uint8Array.fromBase64(publicKey));
  return change(
    link,
    `${verb} peer ${publicKey}`,
    (writer) =>
      writer.flaggedNest(
        c.WGDEVICE_A_PEERS,
        () => writer.flaggedNest(0, () => write(writer.bytes(c.WGPEER_A_PUBLIC_KEY, key))),
      ),
  );
}

function change({ familyId, name }: WireGuardLink, what: string, write: Write): Request {
  const writer = begin(c.WG_CMD_SET_DEVICE).string(c.WGDEVICE_A_IFNAME, name);
  write(writer);
  const request = {
    describe: () => `${what} of WireGuard link ${name}`,
    type: familyId,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: writer.finish(),
  };
  // The payload may contain a secret key, so a request that is printed must not show it.
  return Object.defineProperty(request, "payload", { enumerable: false });
}

/** `struct genlmsghdr`: u8 command, u8 version, u16 zero. */
function begin(command: number): AttributeWriter {
  return new AttributeWriter(Uint8Array.of(command, c.WG_GENL_VERSION, 0, 0));
}

function checkKey(key: Uint8Array): Uint8Array {
  if (key.length === c.WG_KEY_LEN) return key;
  throw new RangeError(
    `Cannot encode WireGuard key: it has ${key.length} bytes, not ${c.WG_KEY_LEN}`,
  );
}
