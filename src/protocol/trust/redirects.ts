/** Maximum number of redirects in a row, by default. More mean that no manager leads. */
const MAX_REDIRECTS = 3;

/** How to send one request to whichever manager leads. */
export interface RedirectedRequest<Answer, First = string> {
  /** Sends it to this address. `redirects` is the number of those that have led there. */
  ask(address: First | string, redirects: number): Promise<Answer>;
  /** The address to which an answer redirects; null if the answer is final. */
  redirectIn(answer: Answer): string | null;
  /** Maximum number of redirects to follow (default: 3). */
  readonly maxRedirects?: number;
}

/**
 * Asks a manager, and follows its redirects to the leader. The last answer is still a redirect if there are too many.
 *
 * @param first null if `ask` chooses the first manager itself
 */
export async function followRedirects<Answer, First extends string | null>(
  first: First,
  { ask, redirectIn, maxRedirects = MAX_REDIRECTS }: RedirectedRequest<Answer, First>,
): Promise<Answer> {
  for (let address: First | string = first, redirects = 0;; redirects++) {
    const answer = await ask(address, redirects);
    const leader = redirectIn(answer);
    if (leader === null || redirects === maxRedirects) return answer;
    address = leader;
  }
}
