/**
 * When a device's access ends. Its date suspends it for as long as a clock says so. Only its deadline in steady time ends it
 * for good, so a clock that jumps forward locks nobody out for longer than it is wrong.
 */
import type { DeviceEnd, Moment, StoredDevice } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { Tables } from "../tables.ts";
import { MAX_TIME_MS } from "../validate.ts";

/** The end of a lifetime that starts now. */
export function expiryAfter(
  { level, timeMs, steadyMs }: Tables,
  lifetimeMs: number,
): Pick<StoredDevice, "expiresAtMs" | "expiresSteadyMs"> {
  return {
    expiresAtMs: Math.min(timeMs + lifetimeMs, MAX_TIME_MS),
    ...(level >= Level.tenants &&
      { expiresSteadyMs: Math.min(steadyMs + lifetimeMs, MAX_TIME_MS) }),
  };
}

/** Whether a device's lifetime has certainly passed, whatever the wall clock says. */
export function isPastDeadline(
  { expiresSteadyMs = Infinity }: StoredDevice,
  { steadyMs }: Pick<Moment, "steadyMs">,
): boolean {
  return expiresSteadyMs <= steadyMs;
}

/** The device without access. The time never goes back, because the next renewal must be later than any block. */
export function withEnd(
  device: StoredDevice,
  reason: DeviceEnd["reason"],
  timeMs: number,
): StoredDevice {
  return { ...device, ended: { reason, atMs: Math.max(timeMs, device.ended?.atMs ?? 0) } };
}

/**
 * Gives the devices of level 13 a deadline. Steady time began at the founder's wall clock, and has missed only outages. The
 * earlier of the two times counts, so that a wall clock that is ahead during the upgrade ends nobody's access.
 */
export function migrateDevices({ devices, timeMs, steadyMs }: Tables): void {
  for (const table of devices.values()) {
    for (const device of table.all()) {
      const { renewedAtMs, lifetimeMs } = device;
      // Level 13 overwrote the date: with 0 at a recovery, and with the last renewal when a blocked device moved.
      const [isRecovered, wasBlocked] = [0, renewedAtMs].map((ms) => device.expiresAtMs === ms);
      const expiresAtMs = isRecovered
        ? Math.min(Math.min(renewedAtMs, timeMs) + lifetimeMs, MAX_TIME_MS)
        : device.expiresAtMs;
      const leftMs = wasBlocked ? 0 : Math.max(0, expiresAtMs - Math.min(timeMs, steadyMs));
      const expiresSteadyMs = Math.min(steadyMs + Math.min(leftMs, lifetimeMs), MAX_TIME_MS);
      const dated = { ...device, expiresAtMs, expiresSteadyMs };
      table.put(isRecovered ? withEnd(dated, "recovered", timeMs) : dated);
    }
  }
}
