// The actions that a person can take now. They depend on what is chosen: a node, a link, a message, or nothing.

import { make } from "../elements.js";
import { idsOf, isUp, leader, stateOfLink } from "../runs/facts.js";
import { subjectOf } from "../subjects/subject.js";
import { nameOfMessage } from "../words/protocols.js";
import { $, button, menu, show } from "./controls.js";

const MOST_NODES = 9;

const say = (text) => make("p", {}, text);

/// x=1, y=2, z=3, x=4 and so on. Basic Paxos gets rival values for one key.
function nextCommand(run, step) {
  const count = step.requests.filter((one) => one.command !== "read").length;
  return run.keepsLog ? `${"xyz"[count % 3]}=${count + 1}` : `k=${"abcdefghijklmnopqrstuvwxyz"[count % 26]}`;
}

export class Actions {
  constructor(player, onChoose) {
    Object.assign(this, { player, onChoose });
  }

  /// A lesson offers fewer actions, and adds its own to its task.
  draw(chosen, isLesson) {
    const { run, step, isAtEnd } = this.player;
    this.hasAll = !isLesson;
    const items = run.isRecorded ? [say("You can look at this run, but not change it. Choose free play to act.")]
      : step.scene ? this.ofService(chosen?.node)
      : this.ofChosen(chosen ?? {}) ?? this.ofCluster();
    if (isAtEnd && run.ended === "scenario") items.push(this.offer("Continue freely", "go"));
    if (chosen) items.push(button("✕", () => this.onChoose(null), { "aria-label": "Choose nothing", title: "Choose nothing (Esc)" }));
    show($("actions"), items.filter(Boolean));
  }

  /// `actions`: one, or a list.
  offer(label, actions, title) {
    return button(label, () => this.player.act(...[actions].flat()), { value: actions, ...(title && { title }) });
  }

  ofChosen({ node, link, message }) {
    const { run, step } = this.player;
    if (step.nodes[node]) return this.ofNode(node);
    if (link) return this.ofLink(...link);
    return step.flights.has(message) ? [say(this.describe(run.flights.get(message))), message > 0 && this.offer("Lose this message", `drop ${message}`)] : null;
  }

  describe({ from, to, text }) {
    return `n${from} → n${to}: ${nameOfMessage(subjectOf(this.player.run).protocol, text)}`;
  }

  ofNode(id) {
    const { run, step } = this.player;
    const [node, name] = [step.nodes[id], `n${id}`];
    if (node.removed) return [say(`${name} is removed`)];
    const others = idsOf(step).filter((other) => other !== id && !step.nodes[other].removed);
    const cut = others.filter((other) => stateOfLink(step, id, other) === "cut");
    const links = others.map((other) => [`to n${other}`, { link: [id, other].sort() }]);
    return [
      say(make("b", {}, name)),
      ...(node.up ? this.ofLiveNode(node, name) : [this.offer("Start again", `restart ${name}`)]),
      cut.length < others.length && this.offer("Cut off", others.map((other) => `cut ${name} n${other}`), "Cut all its links"),
      cut.length > 0 && this.offer("Connect again", cut.map((other) => `heal ${name} n${other}`), "Repair all its links"),
      this.hasAll && run.canChangeMembers && this.offer("Remove member", `remove ${name}`, "The others go on without it, for good"),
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
      this.offer("Cut power", `power ${name}`),
      this.hasAll && this.offer(node.hangs ? "Let disk work" : "Hang disk", `hang ${name}`),
      this.hasAll && run.canChangeMembers && this.offer("Snapshot", `compact ${name}`, "A snapshot replaces the committed part of its log"),
      node.timer && this.offer("Expire timer", `expire ${name}`, "Its election timer expires now"),
    ];
  }

  ofLink(a, b) {
    const state = stateOfLink(this.player.step, a, b);
    return [
      say(`Link n${a} – n${b}: ${state}`),
      state !== "cut" && this.offer("Cut link", `cut n${a} n${b}`),
      state === "works" ? this.offer("Slow link", `slow n${a} n${b}`) : this.offer("Repair link", `heal n${a} n${b}`),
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
      this.hasAll && step.free && this.offer(`${hasAdversary ? "Stop" : "Start"} the adversary`, "adversary", "It loses no message, but delays each that could decide something"),
      this.hasAll && run.canChangeMembers && step.count < MOST_NODES && this.offer("Add a member", "add"),
      this.hasAll && messages.length > 0 && menu("Message", messages, this.onChoose),
      say(this.hasAll ? "Click a node, a link or a message. Or pull a link." : "Click a node to choose it."),
    ];
  }

  ofService(id) {
    const { run, step } = this.player;
    const ofServer = () => [say(make("b", {}, `n${id}`)), isUp(step, id) ? this.offer("Crash process", `crash n${id}`) : this.offer("Start again", `restart n${id}`)];
    return [...subjectOf(run).offersOf(step).map((one) => this.offer(...one)), ...(id ? ofServer() : [say("Click a node to choose it.")])];
  }

  /// The effect of a pull on a link in words, and its action if it has one.
  offerPull([a, b], isLong) {
    const { run, step } = this.player;
    const state = stateOfLink(step, a, b);
    if (run.isRecorded || step.scene) return ["The links of this run do not change"];
    if (state === "cut") return ["The link is cut: click it to repair it"];
    if (isLong) return ["Let go to cut the link", `cut n${a} n${b}`];
    return state === "slow" ? ["The link is slow: pull on to cut it"] : ["Let go to slow the link", `slow n${a} n${b}`];
  }
}
