import type { Id } from "../../base/mod.ts";
import type { ProjectedDevice } from "./devices.ts";

/** An X25519 key pair, in padded base64 as `wg` prints it. */
export interface WireGuardKeys {
  /** It must not appear in any outcome, event, view or log. */
  readonly privateKey: string;
  /** Derived from the private key. */
  readonly publicKey: string;
}

/** Devices that share a /24, so that a rule can match them with one prefix. */
export interface DeviceGroup {
  /** Unique among its network's groups. A device can take it only while no device or rule uses the group. */
  readonly name: string;
  /** `10.63.1.0/24`. */
  readonly prefix: string;
  /** The last byte of the most recently assigned address, or 0. Assignment goes round-robin. */
  readonly lastAssigned: number;
}

/** The part of a device's file that can go stale. Devices that were issued the same values share one profile. */
export interface DeviceProfile {
  /** Digest of the other fields. */
  readonly id: string;
  /** The device host's public key. */
  readonly publicKey: string;
  /** `vpn.example.com:51820`. */
  readonly endpoint: string;
  /** Disjoint and ascending. */
  readonly allowedIps: readonly string[];
}

/** What a person chooses when enabling devices. */
export interface DeviceSettings {
  /** DNS name or IP address at which devices reach their host. */
  readonly publicHost: string;
  /** UDP port. */
  readonly port: number;
  /** The addresses of all devices. The network owns it even while it has no device host. */
  readonly range: string;
  /** Extra prefixes for `AllowedIPs`. */
  readonly cover: readonly string[];
}

/** How devices enter one network. */
export interface DeviceGateway extends DeviceSettings {
  /** The network. */
  readonly networkId: Id;
  /** The endpoint that routes the range. Its node is the device host; once that is removed, there is none. */
  readonly endpointId: Id;
  /** The device host's keys. */
  readonly keys: WireGuardKeys;
  /** In the order of their prefixes. */
  readonly groups: readonly DeviceGroup[];
  /** At least those that devices refer to. */
  readonly profiles: readonly DeviceProfile[];
  /** The most recently removed devices, so that an unconfirmed removal can be retried. */
  readonly removedNames: readonly string[];
  /** Revision of the last change to the gateway or its devices. */
  readonly revision: number;
}

/** Why a device has no access until it is renewed. */
export interface DeviceEnd {
  /** Its lifetime has passed, its host has blocked it, or the cluster was restored or recovered. */
  readonly reason: "expired" | "blocked" | "recovered";
  /** State time at which this was stored. */
  readonly atMs: number;
}

/** A laptop or phone. */
export interface StoredDevice extends Omit<ProjectedDevice, "preshared"> {
  /** The network that it connects to. */
  readonly networkId: Id;
  /** Name of its group. */
  readonly group: string;
  /** Whether its file sets the name server. */
  readonly dns: boolean;
  /** The profile of the file that it was issued. */
  readonly profileId: string;
  /** The default for its next renewal. */
  readonly lifetimeMs: number;
  /** Steady time at which its access ends at the latest. Absent below level 14. */
  readonly expiresSteadyMs?: number;
  /** While it is set, the device host receives an `expiresAtMs` of 0. Only a renewal clears it. */
  readonly ended?: DeviceEnd;
  /** State time. */
  readonly createdAtMs: number;
  /** The operator that supplied its key, or null for root on a manager. */
  readonly operatorId: Id | null;
  /** The `PresharedKey` of its file, in padded base64. It must not appear in any outcome, event, view or log. */
  readonly presharedKey?: string;
  /** True when its last file was issued without a pre-shared key on request. */
  readonly declinesPresharedKey?: boolean;
}

/** A device in the outcome of a command. */
export interface GrantedDevice extends Omit<StoredDevice, "presharedKey"> {
  /** Stands in for the key. */
  readonly hasPresharedKey?: true;
}

/** The commands for devices. `ifRevision` refers to the gateway. */
export interface DeviceCommands {
  /** Creates, changes or moves a gateway. `keys` are used only for a new one, or with `newKey`. */
  readonly "devices.enable": Partial<DeviceSettings> & Pick<DeviceGateway, "networkId" | "keys"> & {
    readonly nodeId?: Id;
    readonly newKey?: boolean;
    /** As in `network.create`, for an automatic range. */
    readonly avoid?: readonly string[];
    /** Names of the devices whose access ends if the tunnel moves, because the old host has blocked them. */
    readonly expire?: readonly string[];
    readonly ifRevision?: number;
  };
  /** Without `force`, it is rejected while there are devices. */
  readonly "devices.disable": {
    readonly networkId: Id;
    readonly force?: boolean;
    readonly ifRevision?: number;
  };
  /** Also creates the group, if that is new. */
  readonly "device.add": Pick<
    StoredDevice,
    | "id"
    | "networkId"
    | "name"
    | "group"
    | "publicKey"
    | "dns"
    | "lifetimeMs"
    | "operatorId"
    | "presharedKey"
    | "declinesPresharedKey"
  >;
  /**
   * With `publicKey`, the device is issued a new file, and `presharedKey` sets or removes that file's pre-shared key. With
   * `keepExpiry`, its lifetime does not restart.
   */
  readonly "device.renew":
    & Pick<StoredDevice, "networkId" | "name" | "operatorId">
    & Partial<Pick<StoredDevice, "publicKey" | "lifetimeMs">>
    & {
      readonly presharedKey?: string | null;
      readonly keepExpiry?: boolean;
      readonly ifRevision?: number;
    };
  /** Written by the leader. It changes nothing if the device was renewed or removed in the meantime. */
  readonly "device.end": Pick<StoredDevice, "id" | "networkId" | "name" | "renewedAtMs"> & {
    readonly reason: "expired" | "blocked";
  };
  /** Also deletes the rules that name the device. */
  readonly "device.remove": Pick<StoredDevice, "networkId" | "name"> & {
    readonly ifRevision?: number;
  };
}
