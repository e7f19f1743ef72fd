// The action buttons. They depend on the selection: a node, a link, a message, or nothing.

import { make } from "../elements.js";
import { idsOf, isUp, leader, stateOfLink } from "../runs/facts.js";
import { subjectOf } from "../subjects/subject.js";
import { nameOfMessage } from "../words/protocols.js";
import { $, button, menu, show } from "./controls.js";

const MAX_NODES = 9;

const say = (text) => make("p", {}, text);

/// x=1, y=2, z=3, x=4 and so on. Basic Paxos gets competing values for a single key.
function nextCommand(run, step) {
  const count = step.requests.filter((one) => one.command !== "read").length;
  if (run.link.view === "minimal") return `x=${count + 1}`;
  return run.keepsLog ? `${"xyz"[count % 3]}=${count + 1}` : `k=${"abcdefghijklmnopqrstuvwxyz"[count % 26]}`;
}

export class Actions {
  constructor(player, onChoose) {
    Object.assign(this, { player, onChoose });
  }

  /// Lessons offer fewer actions here. A task may add its own in the lesson panel.
  draw(chosen, isLesson) {
    const { run, step, isAtEnd } = this.player;
    this.hasAll = !isLesson;
    this.hasFaults = run.link.view !== "minimal"; // faults other than a crash
    const items = run.isRecorded ? [say("This run is read-only. Select Free play to control a cluster.")]
      : step.scene ? this.ofService(chosen?.node)
      : this.ofChosen(chosen ?? (isLesson && step.count === 1 ? { node: 1 } : {})) ?? this.ofCluster();
    if (isAtEnd && run.ended === "scenario") items.push(this.offer("Continue in free play", "go"));
    if (chosen) items.push(button("✕", () => this.onChoose(null), { "aria-label": "Clear selection", title: "Clear selection (Esc)" }));
    show($("actions"), items.filter(Boolean));
  }

  /// `actions` is one action or an array of them.
  offer(label, actions, title) {
    return button(label, () => this.player.act(...[actions].flat()), { value: actions, ...(title && { title }) });
  }

  ofChosen({ node, link, message }) {
    const { run, step } = this.player;
    if (step.nodes[node]) return this.ofNode(node);
    if (link) return this.ofLink(...link);
    return step.flights.has(message) ? [say(this.describe(run.flights.get(message))), message > 0 && this.offer("Drop message", `drop ${message}`)] : null;
  }

  describe({ from, to, text }) {
    return `n${from} → n${to}: ${nameOfMessage(subjectOf(this.player.run).protocol, text)}`;
  }

  ofNode(id) {
    const { run, step } = this.player;
    const [node, name] = [step.nodes[id], `n${id}`];
    if (node.removed) return [say(`${name} has been removed`)];
    const others = idsOf(step).filter((other) => other !== id && !step.nodes[other].removed);
    const cut = others.filter((other) => stateOfLink(step, id, other) === "cut");
    const links = others.map((other) => [`to n${other}`, { link: [id, other].sort() }]);
    return [
      say(make("b", {}, name)),
      ...(node.up ? this.ofLiveNode(node, name) : [this.offer("Restart", `restart ${name}`)]),
      this.hasFaults && cut.length < others.length && this.offer("Isolate", others.map((other) => `cut ${name} n${other}`), "Cut all of its links"),
      cut.length > 0 && this.offer("Reconnect", cut.map((other) => `heal ${name} n${other}`), "Repair all of its links"),
      this.hasAll && run.canChangeMembers && this.offer("Remove member", `remove ${name}`, "Remove it from the cluster permanently"),
      this.hasAll && menu("Link", links, this.onChoose),
    ];
  }

  ofLiveNode(node, name) {
    const { run, step } = this.player;
    const command = nextCommand(run, step);
    return [
      this.offer(`Write ${command}`, `write ${name} ${command}`),
      this.offer("Read", `read ${name}`),
      this.offer("Crash process", `crash ${name}`),
      this.hasFaults && this.offer("Cut power", `power ${name}`),
      this.hasAll && this.offer(node.hangs ? "Resume disk" : "Stall disk", `hang ${name}`),
      this.hasAll && run.canChangeMembers && this.offer("Snapshot", `compact ${name}`, "Replace the committed part of its log with a snapshot"),
      this.hasFaults && node.timer && this.offer("Expire timer", `expire ${name}`, "Fire its election timer now"),
    ];
  }

  ofLink(a, b) {
    const state = stateOfLink(this.player.step, a, b);
    return [
      say(`Link n${a} – n${b}: ${state}`),
      state !== "cut" && this.offer("Cut link", `cut n${a} n${b}`),
      state === "healthy" ? this.offer("Slow link", `slow n${a} n${b}`) : this.offer("Repair link", `heal n${a} n${b}`),
    ];
  }

  ofCluster() {
    const { run, step, at, isRunning } = this.player;
    const command = nextCommand(run, step);
    const leading = leader(step)?.id;
    const proposers = run.keepsLog ? [] : [...new Set([1, step.count])].filter((id) => isUp(step, id));
    const hasAdversary = run.link.actions.filter((one) => one.words === "adversary" && one.step < at).length % 2;
    const messages = isRunning ? [] : [...step.flights].map((id) => [this.describe(run.flights.get(id)), { message: id }]);
    return [
      ...proposers.map((id) => this.offer(`Write ${command} to n${id}`, `write n${id} ${command}`)),
      ...(leading ? [this.offer("Write to the leader", `write n${leading} ${command}`), this.offer("Crash the leader", `crash n${leading}`)] : []),
      this.hasAll && step.free && this.offer(`${hasAdversary ? "Stop" : "Start"} the adversary`, "adversary", "It drops nothing, but delays every message that could lead to a decision"),
      this.hasAll && run.canChangeMembers && step.count < MAX_NODES && this.offer("Add a member", "add"),
      this.hasAll && messages.length > 0 && menu("Message", messages, this.onChoose),
      say(this.hasAll ? "Click a node, link or message, or drag a link." : "Click a node to select it."),
    ];
  }

  ofService(id) {
    const { run, step } = this.player;
    const ofServer = () => [say(make("b", {}, `n${id}`)), isUp(step, id) ? this.offer("Crash process", `crash n${id}`) : this.offer("Restart", `restart n${id}`)];
    return [...subjectOf(run).offersOf(step).map((one) => this.offer(...one)), ...(id ? ofServer() : [say("Click a node to select it.")])];
  }

  /// Describes the effect of dragging a link. Returns [label, action], with no action if the drag has no effect.
  offerPull([a, b], isLong) {
    const { run, step } = this.player;
    const state = stateOfLink(step, a, b);
    if (run.isRecorded || step.scene) return ["Links cannot be changed in this run"];
    if (state === "cut") return ["The link is cut: click it to repair it"];
    if (isLong) return ["Release to cut the link", `cut n${a} n${b}`];
    return state === "slow" ? ["The link is slow: drag further to cut it"] : ["Release to slow the link", `slow n${a} n${b}`];
  }
}
