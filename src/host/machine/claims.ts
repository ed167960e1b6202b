/** What this machine says of itself to the person who approves it. */
import { Mounts } from "../../lib/layout/mod.ts";
import type { MachineClaims } from "../../model/mod.ts";
import type { HardwareMarks } from "../mod.ts";

/** Where firmware has the serial number: SMBIOS, and the device tree of boards such as the Raspberry Pi. */
const SERIAL_PATHS = [
  "/sys/class/dmi/id/product_serial",
  "/sys/firmware/devicetree/base/serial-number",
];
/** `NET_ADDR_PERM` of the kernel. */
const PERMANENT_ADDRESS = "0";
/** `NET_ADDR_SET` of the kernel. */
const ASSIGNED_ADDRESS = "3";
const MACHINE_ID_PATH = "/etc/machine-id";
/** Maximum length of a claim. */
const MAX_LENGTH = 128;

/** Leaves out what cannot be read. */
export function readMachineClaims(): MachineClaims {
  const machineId = readClaim(MACHINE_ID_PATH);
  const serialNumber = SERIAL_PATHS.map(readClaim).find((text) => text !== "");
  return { ...(machineId !== "" && { machineId }), ...(serialNumber && { serialNumber }) };
}

/** What differs between two machines with copies of one disk. `directory` lists the network devices. */
export function hardwareMarks(
  { machineId = "", serialNumber = "" }: MachineClaims,
  directory = "/sys/class/net",
  mounts: Mounts = Mounts.read(),
): HardwareMarks {
  const withAddress = (type: string): string[] =>
    readNames(directory).map((name) => `${directory}/${name}`)
      .filter((path) => readClaim(`${path}/addr_assign_type`) === type);
  const devices = withAddress(PERMANENT_ADDRESS);
  const addressOf = (path: string): string => readClaim(`${path}/address`);
  // Tunnels and modems without an address count as permanent, too. Only hardware has a `device` link.
  const cards = devices.filter((path) => readNames(path).includes("device")).map(addressOf)
    .filter((address) => /[^0:]/.test(address));
  return {
    machineId,
    isIdTransient: mounts.storageOf(MACHINE_ID_PATH) === "memory",
    serialNumber,
    cards,
    // Docker gives its bridges new addresses at each start.
    assignedAddresses: withAddress(ASSIGNED_ADDRESS)
      .filter((path) => !readNames(path).includes("bridge")).map(addressOf),
    allAddresses: devices.map(addressOf).sort(),
  };
}

function readNames(path: string): string[] {
  try {
    return [...Deno.readDirSync(path)].map(({ name }) => name);
  } catch {
    return [];
  }
}

function readClaim(path: string): string {
  try {
    return Deno.readTextFileSync(path).replace(/[^ -~]/g, "").trim().slice(0, MAX_LENGTH);
  } catch {
    return "";
  }
}
