import type { FaultRows } from "./row.ts";

/** Faults that a device host reports. */
export const DEVICE_HOST_FAULTS = {
  "device-tunnel-down": {
    notice: ({ host, subject, reason }) => ({
      subject: "devices",
      tone: "bad",
      title: `Devices cannot connect to network ${subject} on ${host}`,
      text: `${reason}. The agent retries every 30 seconds.`,
    }),
  },
  "device-blocked": {
    notice: ({ host, subject, network }) => ({
      subject: "devices",
      tone: "warn",
      title: `Device ${subject} of network ${network} is blocked on ${host}`,
      text:
        "Remove the device, or renew it with --keep-expiry to restore its access. Until a leader has stored the block, it would be lost with that host.",
      command: `agent device rm ${network} ${subject}`,
    }),
  },
  "device-blocks-unreadable": {
    notice: ({ host, reason }) => ({
      subject: "devices",
      tone: "bad",
      title: `All devices are cut off on ${host}`,
      text:
        `The list of blocked devices cannot be read: ${reason}. Remove any devices that you had blocked, ` +
        "then delete devices.json in that host's state directory.",
    }),
  },
} satisfies Partial<FaultRows>;
