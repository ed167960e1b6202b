import type { Id, Table } from "../../base/mod.ts";

/** A laptop or phone, as its device host sees it. */
export interface ProjectedDevice {
  /** Never changes. */
  readonly id: Id;
  /** Unique among the devices and groups of its network. */
  readonly name: string;
  /** X25519, in padded base64 as `wg` prints it. */
  readonly publicKey: string;
  /** Its IPv4 address, without a prefix length. Never changes. */
  readonly ip: string;
  /** State time at which it was added or last renewed. Nothing else changes it, and it only grows. */
  readonly renewedAtMs: number;
  /** State time at which its access ends. A host receives 0 once the cluster has stored the end, which holds under any clock. */
  readonly expiresAtMs: number;
  /**
   * Present if its file has a pre-shared key. The `expiresAtMs` above is then 0, so that a program before 0.9.0 refuses the
   * device instead of admitting it without the key. That also holds for a projection that such a program finds on disk.
   */
  readonly preshared?: {
    /** In padded base64. It must not appear in any view, plan or log. */
    readonly key: string;
    /** State time at which its access really ends. */
    readonly expiresAtMs: number;
  };
}

/** Whether a new file can have a pre-shared key, or which programs are too old for that. */
export type PresharedKeySupport = "available" | "managers-outdated" | "host-outdated";

/** The WireGuard tunnel of one network. Only its device host receives it. */
export interface ProjectedTunnel {
  /** Always one of the projection's networks. */
  readonly networkId: Id;
  /** The receiver's endpoint that routes the range. The leader creates and deletes it. */
  readonly endpointId: Id;
  /** The addresses of all devices: `10.63.0.0/20`. */
  readonly range: string;
  /** UDP port to listen on. */
  readonly port: number;
  /** X25519, in padded base64. It must not appear in any view, plan or log. */
  readonly privateKey: string;
  /** Revision of the last change to the tunnel or its devices. */
  readonly revision: number;
  /** Ordered by id. Includes expired devices. */
  readonly devices: Table<ProjectedDevice>;
}

/** What the leader can ask a current, future or former device host. */
export type DeviceQuestion =
  /** Could the host run the tunnel on this port? The network's own tunnel does not count as using it. */
  | { readonly ask: "preflight"; readonly port: number }
  /**
   * The host answers once its kernel and its disk have the tunnel at this revision or a later one of this incarnation.
   * With a null revision, it answers once neither has the tunnel. The order can arrive before the projection.
   */
  | { readonly ask: "confirm"; readonly incarnation: Id; readonly revision: number | null }
  /** What does the kernel know about these devices? At most 1,000. */
  | { readonly ask: "status"; readonly deviceIds: readonly Id[] };

/** A {@linkcode DeviceQuestion} about one network. */
export type DeviceOrder = DeviceQuestion & { readonly orderId: Id; readonly networkId: Id };

/** What a device host knows about one device. */
export interface DeviceStatus {
  /** The device. */
  readonly id: Id;
  /** Time since its last handshake, or null if there was none. */
  readonly handshakeAgeMs: number | null;
  /** Bytes received from the device. */
  readonly receivedBytes: number;
  /** Bytes sent to the device. */
  readonly sentBytes: number;
  /** Whether `agent device block` has cut it off. */
  readonly isBlocked: boolean;
}

/** `POST /v1/self/devices`: the answer to a {@linkcode DeviceOrder}. */
export interface DeviceReport {
  /** Version of the format. */
  readonly v: 1;
  /** From the order. */
  readonly orderId: Id;
  /** Why the answer is no, and how to fix that, on one line. Absent on success. */
  readonly problem?: string | undefined;
  /** The answer to `status`. */
  readonly devices?: readonly DeviceStatus[] | undefined;
}
