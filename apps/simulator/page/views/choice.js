// The playground's form for selecting a run.

import { make } from "../elements.js";
import { isRecorded, parseLink } from "../runs/link.js";
import { PROTOCOLS } from "../words/protocols.js";
import { $ } from "./controls.js";

const FREE = "free";
const RECORDED = "simulator";

/// The examples are scenarios from the protocols' tests. Any other scenario opens by its link.
const MENU = {
  "Playgrounds": [["Free play", FREE], ["A ZooKeeper lock", "zab/lock"], ["Range splits and rebalancing", "raft/ranges"], ["A run with random faults", RECORDED]],
  "Paxos": [
    ["Five acceptors choose a value", "paxos/five_acceptors"],
    ["Two proposers duel", "paxos/duel"],
    ["Multi-Paxos runs phase 1 once", "multipaxos/election"],
    ["Multi-Paxos fills a gap", "multipaxos/slot_5_chosen_slot_4_open"],
  ],
  "Raft": [
    ["Five nodes replace their leader", "raft/five_node_election"],
    ["A split vote", "raft/split_vote"],
    ["Five nodes replicate z←5", "raft/five_node_replication@44"],
    ["A divergent log is repaired", "raft/divergent_log"],
    ["A network partition", "raft/minority_halts"],
    ["Figure 8 of the Raft paper", "raft/figure_8"],
    ["A read on a follower", "raft/follower_read"],
    ["Joint consensus", "raft/membership_joint"],
    ["A follower gets a snapshot", "raft/snapshot"],
  ],
  "ZAB": [["The four phases of ZAB", "zab/phases"]],
  "Without consensus": [["Asynchronous replication loses a write", "async_copy/lost_write"]],
};

const group = ([label, choices]) => make("optgroup", { label }, ...choices.map(([title, value]) => new Option(title, value)));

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

  /// A scenario that is not in the menu gets an entry while it is open.
  showInMenu(path) {
    $("begin").replaceChildren(...Object.entries(MENU).map(group));
    const listed = [...$("begin").options].find((one) => one.value.split("@")[0] === path);
    (listed ?? $("begin").appendChild(new Option(`Scenario ${path}`, path))).selected = true;
  }

  show(link) {
    const { protocol, begin, beside } = link;
    const isFree = /^\d/.test(begin);
    this.showInMenu(isFree ? FREE : isRecorded(link) ? RECORDED : `${protocol}/${begin}`);
    $("protocol").value = protocol;
    $("beside-choice").value = beside?.protocol ?? "";
    $("seed-label").hidden = !isFree && !isRecorded(link);
    $("nodes-label").hidden = $("beside-label").hidden = !isFree;
    if (isRecorded(link)) $("seed").value = begin.split("-")[1];
    if (isFree) [$("seed").value, $("nodes").value = "5"] = begin.split("-");
  }
}
