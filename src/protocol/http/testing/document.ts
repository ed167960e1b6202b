// The entry of the folder lacks this, so that a worker does not load it.
export { openApiDocument } from "../document.ts";
