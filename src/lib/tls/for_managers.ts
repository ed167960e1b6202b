// Only managers need these parts. So their modules are loaded when they are first used.
import type { Listener, ListenerOptions } from "./listening/listener.ts";
import type { ManagerStreams, ManagerStreamsOptions } from "./streams/manager_streams.ts";

/** Starts a listener; resolves when connections are accepted. */
export async function startListener(options: ListenerOptions): Promise<Listener> {
  const { Listener } = await import("./listening/listener.ts");
  return await Listener.start(options);
}

/** Creates a manager's streams, not connected yet. */
export async function createManagerStreams(
  options: ManagerStreamsOptions,
): Promise<ManagerStreams> {
  const { ManagerStreams } = await import("./streams/manager_streams.ts");
  return new ManagerStreams(options);
}
