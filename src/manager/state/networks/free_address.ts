import type { Network } from "../../../model/mod.ts";
import { subnetAt, subnetsOf } from "../../../protocol/mod.ts";
import { reject, rejectValue } from "../rejected.ts";
import { ipv4Number, type Tables } from "../tables.ts";
import { isInside, isReserved } from "./ipam.ts";

/** Checks that an endpoint could have this address, if no other endpoint has it. @throws {Rejected} */
export function requireUsableAddress(
  tables: Tables,
  network: Network,
  address: string,
  field: string,
): void {
  const { id, name } = network;
  const ip = ipv4Number(address);
  const prefix = tables.networkIndex(id).prefixes.find((one) => isInside(one, ip));
  if (prefix === undefined) {
    reject("address-outside-subnet", `${address} is not in ${subnetsOf(network).join(" or ")}`, {
      field,
    });
  }
  if (isReserved(prefix, ip)) {
    rejectValue(
      field,
      `${address} cannot be assigned: in ${subnetAt(network, address)}, the two lowest IP ` +
        "addresses and the highest address are reserved",
    );
  }
  const service = tables.services.at(address);
  if (service === undefined) return;
  reject("address-taken", `${address} belongs to the service ${service.name} of ${name}`, {
    field,
  });
}

/** Checks that a service can have this address. @throws {Rejected} */
export function requireFreeAddress(
  tables: Tables,
  network: Network,
  address: string,
  field: string,
): void {
  requireUsableAddress(tables, network, address, field);
  const holder = tables.networkIndex(network.id).byIp.get(ipv4Number(address));
  if (holder === undefined || holder.kept !== undefined) return;
  reject("address-taken", `${address} is taken in ${network.name}`, {
    field,
    details: { endpoint: holder.id },
  });
}
