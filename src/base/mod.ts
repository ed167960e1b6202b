/**
 * Building blocks for all other folders: byte encodings, IP addresses, IDs, frames, assertions, and the interfaces for
 * time, randomness and logging. The code is pure: it imports no other folder and makes no system calls.
 *
 * Start with `ports.ts` for the interfaces, and `tables/` for the immutable tables that hold endpoints.
 *
 * ```ts
 * import { Cidr, IpAddress } from "./mod.ts";
 *
 * const subnet = Cidr.parse("10.64.0.0/24");
 * subnet.contains(IpAddress.parse("10.64.0.2")); // true
 * ```
 *
 * @module
 */
export * from "./assert.ts";
export * from "./bytes.ts";
export * from "./digest.ts";
export * from "./format_version.ts";
export * from "./frame.ts";
export * from "./id.ts";
export * from "./addresses/checksum.ts";
export * from "./addresses/ip.ts";
export * from "./json.ts";
export * from "./json_edit.ts";
export * from "./addresses/mac.ts";
export * from "./ordered.ts";
export * from "./timing/backoff.ts";
export * from "./timing/beat.ts";
export * from "./timing/coalesced_clock.ts";
export * from "./timing/pace.ts";
export * from "./timing/pause.ts";
export * from "./pieces/live_list.ts";
export * from "./pieces/news.ts";
export { cutList, makePiece, namePieces, type Piece, type PieceNames } from "./pieces/piece.ts";
export * from "./pieces/piece_reader.ts";
export * from "./tables/changes.ts";
export * from "./tables/grouping.ts";
export { continueTable, type ITEM, itemOf, type Table, tableOf, walk } from "./tables/table.ts";
export * from "./tables/view.ts";
export * from "./text/closest.ts";
export * from "./text/log_lines.ts";
export * from "./text/protections.ts";
export * from "./text/pasted.ts";
export * from "./text/plain_time.ts";
export * from "./ports.ts";
export * from "./principal.ts";
export * from "./timing/refusal_log.ts";
export * from "./timing/repeating_task.ts";
export * from "./secret.ts";
export * from "./shortage.ts";
export * from "./timing/round_trip.ts";
export * from "./timing/timeout.ts";
export * from "./timing/slicer.ts";
export * from "./timing/turn_budget.ts";
export * from "./addresses/published_at.ts";
export * from "./addresses/socket_address.ts";
export * from "./text/shell.ts";
export * from "./text/visible.ts";
export { quote, truncate } from "./text/truncate.ts";
export { inParts } from "./timing/slicer.ts";
export { compareVersions } from "./text/version.ts";
