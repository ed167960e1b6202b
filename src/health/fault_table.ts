/**
 * One row for each kind of fault: its words, its command, and the kinds that it hides.
 *
 * @module
 */
import { BORDER_FAULTS } from "./faults/border.ts";
import { DEVICE_HOST_FAULTS } from "./faults/device_host.ts";
import { LISTING_FAULTS } from "./faults/listings.ts";
import { MEMBERSHIP_FAULTS } from "./faults/membership.ts";
import { PACKET_FAULTS } from "./faults/packets.ts";
import { RESOURCE_FAULTS } from "./faults/resources.ts";
import { SERVICE_FAULTS } from "./faults/services.ts";
import { WORKLOAD_FAULTS } from "./faults/workloads.ts";
import type { FaultRows } from "./faults/row.ts";

export const FAULT_TABLE: FaultRows = {
  ...MEMBERSHIP_FAULTS,
  ...PACKET_FAULTS,
  ...WORKLOAD_FAULTS,
  ...LISTING_FAULTS,
  ...RESOURCE_FAULTS,
  ...SERVICE_FAULTS,
  ...DEVICE_HOST_FAULTS,
  ...BORDER_FAULTS,
};
