/** Docker's plugin protocol: each call is a POST of JSON to `/<Interface>.<Method>` on the plugin's socket. */
import { type JsonObject, messageOf } from "../../../base/mod.ts";
import { DRIVER } from "../host.ts";

const PLUGINS = "/run/docker/plugins";
/** dockerd looks here when a network names the driver. */
export const PLUGIN_SOCKET: string = `${PLUGINS}/${DRIVER}.sock`;

/** Answers a call. Docker shows its user the message of what it throws. */
type Method = (body: unknown, signal: AbortSignal) => JsonObject | Promise<JsonObject>;

/** Methods by their names, such as `NetworkDriver.Join`. */
export type Methods = Readonly<Record<string, Method>>;

const nothingToDo: Method = () => ({});

/** A driver without containers: it introduces itself, and lets dockerd delete everything. */
export const IDLE_METHODS: Methods = {
  "Plugin.Activate": () => ({ Implements: ["NetworkDriver", "IpamDriver"] }),
  // A global scope would need Swarm mode.
  "NetworkDriver.GetCapabilities": () => ({ Scope: "local", ConnectivityScope: "global" }),
  "NetworkDriver.EndpointOperInfo": () => ({ Value: {} }),
  "NetworkDriver.DiscoverNew": nothingToDo,
  "NetworkDriver.DiscoverDelete": nothingToDo,
  "NetworkDriver.Leave": nothingToDo,
  "NetworkDriver.DeleteEndpoint": nothingToDo,
  "NetworkDriver.DeleteNetwork": nothingToDo,
  "IpamDriver.GetCapabilities": nothingToDo,
  "IpamDriver.GetDefaultAddressSpaces": () => ({
    LocalDefaultAddressSpace: DRIVER,
    GlobalDefaultAddressSpace: DRIVER,
  }),
  "IpamDriver.ReleaseAddress": nothingToDo,
  "IpamDriver.ReleasePool": nothingToDo,
};

/** Answers dockerd until the server is shut down. */
export function servePlugin(methods: Methods): Deno.HttpServer {
  // Only root may enter the directory, as when dockerd makes it.
  Deno.mkdirSync(PLUGINS, { recursive: true, mode: 0o700 });
  removePluginSocket();
  const server = Deno.serve(
    { path: PLUGIN_SOCKET, onListen: () => {} },
    (request) => answer(methods, request),
  );
  Deno.chmodSync(PLUGIN_SOCKET, 0o600);
  return server;
}

/** Removes the socket that a server has left behind. */
export function removePluginSocket(): void {
  try {
    Deno.removeSync(PLUGIN_SOCKET);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}

async function answer(methods: Methods, request: Request): Promise<Response> {
  // dockerd sends an empty `Host`, with which the URL cannot be parsed.
  const name = request.url.slice(request.url.lastIndexOf("/") + 1);
  const method = Object.hasOwn(methods, name) ? methods[name] : undefined;
  // This status tells dockerd that the driver lacks an optional method.
  if (method === undefined) return new Response(null, { status: 404 });
  const headers = { "content-type": "application/vnd.docker.plugins.v1.2+json" };
  try {
    const body: unknown = JSON.parse(await request.text() || "null");
    return Response.json(await method(body, request.signal), { headers });
  } catch (error) {
    // dockerd reads `Err` of a network driver, and `Error` of an IPAM driver.
    return Response.json({ Err: messageOf(error), Error: messageOf(error) }, { headers });
  }
}
