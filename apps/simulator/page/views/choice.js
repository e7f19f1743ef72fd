// The playground's form for selecting a run.

import { make } from "../elements.js";
import { isRecorded, parseLink } from "../runs/link.js";
import { PROTOCOLS } from "../words/protocols.js";
import { $ } from "./controls.js";

const FREE = "free";
const RECORDED = "simulator";
const MAX_TITLE = 100;

const EXAMPLES = [
  ["Paxos: five acceptors choose value_X", "paxos/five_acceptors"],
  ["Raft: five nodes replace their leader", "raft/article_timeline"],
  ["Raft: five nodes replicate z←5", "raft/article_replication@44"],
  ["Raft: repairing a divergent log", "raft/divergent_log"],
];
const PLAYGROUNDS = [["Free play", FREE], ["A ZooKeeper lock", "zab/lock"], ["Range splits and rebalancing", "raft/ranges"], ["A run with random faults", RECORDED]];

/// Test scenarios are grouped by name. The last matching pattern wins.
const TOPICS = [
  ["writes and messages", /./], ["elections", /vote|elect|campaign|leader|transfer|epoch|histor|promise|duel|phases|first_start/],
  ["network faults", /quorum_los|check_quorum|chained|mesh|hub|minority|link|peer_down/], ["reads", /(^|_)read/], ["snapshots", /snapshot|discard/],
  ["membership", /member|observer|weights/], ["quiescing", /^rest(_|$)|quiesc/],
  ["disk corruption", /damaged|uncertain|lost_disk|memor|impossible|committed_conflict|disputed|torn/],
];

const group = (label, choices) => make("optgroup", { label }, ...choices.map(([title, value]) => new Option(title, value)));
const pathIn = (value) => value.split("@")[0];

/// A scenario's first sentence, without its references to ids and thesis sections.
function titleOf(sentence) {
  const plain = sentence.replace(/ \([^)]*\d[^)]*\)/g, "").replace(/^(([A-Z]-\d+|Thesis [\d.]+)(,| and|:) )+/, "").replace(/\.$/, "");
  const short = plain.length > MAX_TITLE ? `${plain.slice(0, plain.lastIndexOf(" ", MAX_TITLE))}…` : plain;
  return /^n\d/.test(short) ? short : short[0].toUpperCase() + short.slice(1);
}

export class Choice {
  /// `protocols` is the simulator's list of protocols. `onChoose` receives a link.
  constructor(protocols, onChoose) {
    this.protocols = protocols;
    $("protocol").replaceChildren(...this.protocolOptions());
    $("beside-choice").replaceChildren(new Option("none", ""), ...this.protocolOptions());
    for (const kind of ["change", "submit"]) {
      $("choice").addEventListener(kind, (event) => {
        event.preventDefault();
        onChoose(parseLink(this.chosenLink(event.target === $("protocol"))));
      });
    }
  }

  protocolOptions() {
    return this.protocols.map(({ name }) => new Option(PROTOCOLS[name].title, name));
  }

  find(protocol) {
    return this.protocols.find(({ name }) => name === protocol);
  }

  chosenLink(isOtherProtocol) {
    const [protocol, begin, beside] = ["protocol", "begin", "beside-choice"].map((id) => $(id).value);
    const seed = $("seed").value.replace(/\D/g, "") || 1;
    if (begin === RECORDED) return `${protocol}/${RECORDED}-${seed}`;
    if (begin !== FREE && !isOtherProtocol) return begin;
    const free = $("nodes").value === "5" ? seed : `${seed}-${$("nodes").value}`;
    return `${protocol}/${free}${beside && `&${beside}/${free}`}`;
  }

  groupsOfTests(protocol) {
    const tests = (this.find(protocol)?.scenarios ?? []).filter(([name]) => !EXAMPLES.some(([, value]) => pathIn(value) === `${protocol}/${name}`));
    return TOPICS.flatMap((topic) => {
      const own = tests.filter(([name]) => TOPICS.findLast(([, pattern]) => pattern.test(name)) === topic);
      return own.length ? group(`Tests: ${topic[0]}`, own.map(([name, sentence]) => [titleOf(sentence), `${protocol}/${name}`])) : [];
    });
  }

  show(link) {
    const { protocol, begin, beside } = link;
    const isFree = /^\d/.test(begin);
    $("begin").replaceChildren(group("Classic examples", EXAMPLES), group("Playgrounds", PLAYGROUNDS), ...this.groupsOfTests(protocol));
    const wanted = isFree ? FREE : isRecorded(link) ? RECORDED : `${protocol}/${begin}`;
    $("begin").selectedIndex = [...$("begin").options].findIndex((one) => pathIn(one.value) === wanted);
    $("protocol").value = protocol;
    $("beside-choice").value = beside?.protocol ?? "";
    $("seed-label").hidden = !isFree && !isRecorded(link);
    $("nodes-label").hidden = $("beside-label").hidden = !isFree;
    if (isRecorded(link)) $("seed").value = begin.split("-")[1];
    if (isFree) [$("seed").value, $("nodes").value = "5"] = begin.split("-");
  }
}
