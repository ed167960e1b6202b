import type {
  Attachment,
  AttachmentRequest,
  HostStatus,
  JoinableNetwork,
} from "../../model/mod.ts";

/** How a runtime has called the plugin. */
export interface PluginCall {
  /** netavark's subcommand and its argument; CNI has none. */
  readonly args: readonly string[];
  /** The environment, with CNI's parameters. */
  readonly env: Readonly<Record<string, string>>;
  /** All of standard input. */
  readonly input: string;
}

/** The plugin's answer. */
export interface PluginReply {
  /** 1 after an error. */
  readonly exitCode: 0 | 1;
  /** For standard output, as JSON; null: nothing. */
  readonly output: object | null;
}

/** The API of the agent on this host. */
export interface PluginAgent {
  /** `GET /v1/self` */
  status(): Promise<HostStatus>;
  /** The networks that this node may join. */
  joinableNetworks(): Promise<readonly JoinableNetwork[]>;
  /** `GET /v1/self/projection` */
  projection(): Promise<{
    readonly networks: readonly (
      & Pick<JoinableNetwork, "id" | "name" | "subnet" | "subnet6" | "internal">
      & {
        readonly encryption: object | null;
        readonly switchover?: { readonly step: string } | undefined;
      }
    )[];
  }>;
  /** `GET /v1/attachments` */
  attachments(): Promise<readonly Attachment[]>;
  /** `POST /v1/attachments` */
  attach(request: AttachmentRequest): Promise<Attachment>;
  /** `DELETE /v1/attachments/{attachment}`; it is no error when the attachment is gone. */
  detach(id: string): Promise<void>;
}

/** What the plugin needs. */
export interface PluginHost {
  /** The agent. */
  readonly agent: PluginAgent;
  /** Version of this program. */
  readonly version: string;
  /** Whether an error of `agent` can pass by itself: the agent or the leader is away, or busy. */
  isTransient(error: unknown): boolean;
  /** Whether an error of `agent` says that a name or an alias belongs to a different endpoint. */
  isNameTaken(error: unknown): boolean;
  /** Writes a line to standard error, which runtimes pass on to their own. */
  warn(text: string): void;
}
