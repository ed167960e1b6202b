/** What this machine says of itself to the person who approves it. */
import type { MachineClaims } from "../../model/mod.ts";

/** Where firmware has the serial number: SMBIOS, and the device tree of boards such as the Raspberry Pi. */
const SERIAL_PATHS = [
  "/sys/class/dmi/id/product_serial",
  "/sys/firmware/devicetree/base/serial-number",
];
/** `NET_ADDR_PERM` of the kernel. */
const PERMANENT_ADDRESS = "0";
/** Maximum length of a claim. */
const MAX_LENGTH = 128;

/** Leaves out what cannot be read. */
export function readMachineClaims(): MachineClaims {
  const machineId = readClaim("/etc/machine-id");
  const serialNumber = SERIAL_PATHS.map(readClaim).find((text) => text !== "");
  return { ...(machineId !== "" && { machineId }), ...(serialNumber && { serialNumber }) };
}

/** What differs between two machines with copies of one disk: the serial number, and the addresses that makers gave to network cards. */
export function hardwareMarks({ machineId = "", serialNumber = "" }: MachineClaims): string[] {
  const cards = readNames("/sys/class/net").map((name) => `/sys/class/net/${name}`)
    .filter((card) => readClaim(`${card}/addr_assign_type`) === PERMANENT_ADDRESS);
  return [machineId, serialNumber, ...cards.map((card) => readClaim(`${card}/address`)).sort()];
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
