/** The pure part of the way from the leader's state to a host's kernel. */
import { encodeEdits, encodeNews, PieceReader } from "../../../src/base/mod.ts";
import { NetworkEchoes } from "../../../src/host/liveness/network_echoes.ts";
import { groupClashes } from "../../../src/host/names/group_clashes.ts";
import { merge } from "../../../src/host/offline/merge/merge.ts";
import { withoutIdleNetworks } from "../../../src/host/offline/merge/running_places.ts";
import { buildDesired } from "../../../src/kernel/mod.ts";
import { farVxlanFilter, vxlanFilter } from "../../../src/kernel/filters/vxlan_filter.ts";
import { ElementMemos } from "../../../src/kernel/rules/lookups.ts";
import { planRules } from "../../../src/kernel/rules/table.ts";
import { Absences } from "../../../src/manager/cluster/nodes/readiness/absences.ts";
import { NOTHING_INSTALLED, project } from "../../../src/manager/state/mod.ts";
import { absenceOf, readProjection } from "../../../src/protocol/mod.ts";

/** What no host has said. */
export const SILENCE = {
  own: { bootKey: null, move: null, uses: new Map(), verdicts: [] },
  peers: { statements: new Map(), keys: new Map(), spareNames: new Map() },
};

/** One host and its leader. A new one begins with a full pass, and after that it gets only changes. */
export class Follower {
  #nodeId;
  #reader = new PieceReader();
  #sent = null;
  #leader = null;
  #absences = new Map();
  #filters = [vxlanFilter(() => ({ seesEsp: true })), farVxlanFilter()];
  #memos = new Map();
  #echoes = new Map();

  constructor(nodeId) {
    this.#nodeId = nodeId;
  }

  /** All that follows from this state. */
  follow(state, { own, peers } = SILENCE) {
    const absentOn = (id, spoke) => spoke === undefined ? this.#absencesOn(state, id).pieces : [];
    const sent = project(state, this.#nodeId, NOTHING_INSTALLED, undefined, absentOn);
    const news = this.#sent === null ? encodeNews(sent, null) : encodeEdits(sent, this.#sent);
    this.#sent = sent;
    const leader = this.#leader = readProjection(this.#reader, news, sent.digest, this.#leader);
    const merged = merge(leader, own, peers);
    const desired = buildDesired(withoutIdleNetworks(merged), []);
    const rules = desired.networks.flatMap(({ id, rules }) =>
      rules ? planRules(rules, this.#memos.getOrInsert(id, new ElementMemos())) : []
    );
    const watched = merged.networks.map((network) => {
      const echoes = this.#echoes.getOrInsert(network.id, new NetworkEchoes({}));
      echoes.update(merged, network, () => "alive");
      return [echoes.hosts, [...echoes.verdicts.keys()].sort()];
    });
    const filters = this.#filters.map((one) => one.build(desired));
    return { leader, merged, desired, rules, filters, watched, clashes: groupClashes(merged) };
  }

  /** A drained endpoint is absent, and so is each replica with a check. */
  #absencesOn(state, networkId) {
    const judge = ({ id }, { isBalanced, checkKeys }) =>
      absenceOf(id, {
        isDrained: this.state.isDrained(id),
        lacksWorkload: isBalanced && id.charCodeAt(3) % 8 === 0,
        checks: checkKeys.map((check) => ({ check, state: "unchecked" })),
      });
    this.state = state;
    return this.#absences.getOrInsert(networkId, new Absences(networkId, judge)).update(state);
  }
}
