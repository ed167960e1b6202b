import { answerCni } from "./cni.ts";
import { answerNetavark } from "./netavark.ts";
import type { PluginCall, PluginHost, PluginReply } from "./ports.ts";

/** Answers one call of a runtime. Errors are part of the reply. */
export function runPlugin(call: PluginCall, host: PluginHost): Promise<PluginReply> {
  return call.args.length === 0 ? answerCni(call, host) : answerNetavark(call, host);
}
