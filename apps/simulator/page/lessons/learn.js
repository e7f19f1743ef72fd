// The panel of a lesson: its task, what the last one has shown, and the ways to go on or to begin again.
//
// A lesson's part of the link is NAME.TASK: the run began for that task. Solved lessons are kept in this browser.

import { change, make } from "../elements.js";
import { parseLink, until } from "../runs/link.js";
import { stepBeside } from "../runs/player.js";
import { $, button, show } from "../views/controls.js";
import { CHAPTERS, LESSONS } from "./course.js";
import { Progress } from "./progress.js";

const KEPT = "quorate.lessons";

/// A paragraph whose *words* between stars are names of buttons.
const paragraph = (kind, text) =>
  make("p", { class: kind }, ...text.replace(/ (?=ms\b)/g, "\u00a0").split("*").map((part, i) => (i % 2 ? make("b", {}, part) : part)));
const onward = (text, link) => make("a", { class: "next", href: `#${link}` }, text);

function solvedLessons() {
  try {
    return new Set(JSON.parse(localStorage.getItem(KEPT)));
  } catch {
    return new Set();
  }
}

function keepSolved(name) {
  try {
    localStorage.setItem(KEPT, JSON.stringify([...solvedLessons().add(name)]));
  } catch {
    // The browser stores nothing for this page, so progress is lost when it is closed.
  }
}

export class Learn {
  /// `open` gets a link.
  constructor(player, open) {
    Object.assign(this, { player, open, lesson: null });
    $("lesson-list").addEventListener("change", () => (location.hash = `learn/${$("lesson-list").value}`));
    $("restart").addEventListener("click", () => open({ lesson: this.lesson.name }));
    $("retry").addEventListener("click", () => this.progress && this.retry());
    $("hint").addEventListener("click", () => {
      this.hinted = this.hinted === this.progress?.task ? null : this.progress?.task;
      this.draw();
    });
  }

  get isOpen() {
    return Boolean(this.lesson);
  }

  /// Chooses the lesson of a link, and completes a link that names no run.
  enter(link) {
    this.lesson = this.progress = null;
    if (link.lesson === undefined) return link;
    const [name, task] = link.lesson.split(".");
    const solved = solvedLessons();
    this.lesson = LESSONS.find((one) => one.name === name) || LESSONS.find((one) => !solved.has(one.name)) || LESSONS[0];
    this.first = this.lesson.tasks[task - 1]?.start ? task - 1 : 0;
    this.part = `${this.lesson.name}.${this.first + 1}`;
    return { ...(link.protocol ? link : parseLink(this.lesson.tasks[this.first].start)), lesson: this.part };
  }

  /// Checks the steps until `number`. True if a task is newly solved or missed.
  hasNewsUntil(number) {
    const { run, beside } = this.player;
    if (!this.lesson || run.link.lesson !== this.part) return false; // the run of another lesson may still be there
    const { index, miss } = this.progress ?? {};
    if (this.progress?.run !== run) this.progress = new Progress(this.lesson.tasks, this.first, run, beside);
    this.progress.lookUntil(number);
    if (this.progress.index === this.lesson.tasks.length && index !== this.progress.index) keepSolved(this.lesson.name);
    const hasNews = this.progress.index !== index || this.progress.miss !== miss;
    if (hasNews) $("lesson").scrollIntoView({ block: "nearest" }); // on a phone it may be above the window
    return hasNews;
  }

  /// Goes back to where the task began, and forgets the actions since.
  retry() {
    const { run, beside, since, index } = this.progress;
    if (index === this.first) return this.open({ lesson: this.part });
    const other = stepBeside(this.progress, run.steps[since]);
    return this.open({ ...until(run.link, since), beside: other && until(beside.link, other.number) });
  }

  draw() {
    if (!this.progress) return;
    const { title, tasks } = this.lesson;
    const { index, task } = this.progress;
    const miss = task && (this.progress.miss || (this.player.isAtEnd && this.player.run.ended === "limit" && "This run is as long as a run can be."));
    const isHinted = Boolean(task) && this.hinted === task;
    this.drawList();
    change($("lesson-title"), {}, title);
    change($("lesson-count"), {}, index === tasks.length ? "solved" : task ? `task ${index + 1} of ${tasks.length}` : `task ${index} solved`);
    show($("lesson-text"), [
      index > this.first && !miss && !isHinted && paragraph("learned", tasks[index - 1].learned),
      task && paragraph("task", task.text),
      miss && paragraph("missed", `${miss} Press *Try again*.`),
      isHinted && paragraph("hint", task.hint),
    ].filter(Boolean));
    show($("lesson-offers"), task ? (task.offers ?? []).map((offer) => this.buttonOf(offer)) : this.waysOn());
    $("hint").hidden = $("retry").hidden = !task;
    $("hint").ariaPressed = isHinted;
    $("retry").classList.toggle("next", Boolean(miss));
  }

  drawList() {
    const solved = solvedLessons();
    const optionOf = (lesson) => new Option(`${LESSONS.indexOf(lesson) + 1}. ${lesson.title}${solved.has(lesson.name) ? " ✓" : ""}`, lesson.name);
    show($("lesson-list"), CHAPTERS.map(([label, lessons]) => make("optgroup", { label }, ...lessons.map(optionOf))));
    $("lesson-list").value = this.lesson.name;
    change($("lesson-number"), {}, `Lesson ${LESSONS.indexOf(this.lesson) + 1} of ${LESSONS.length}`);
  }

  /// Each offer of a task can be taken once.
  buttonOf([label, ...actions]) {
    const isTaken = this.progress.hasActed(actions[0], this.player.at);
    return button(label, () => this.player.act(...actions), { value: actions, ...(isTaken && { disabled: "" }) });
  }

  waysOn() {
    const { name, tasks, more } = this.lesson;
    if (this.progress.index < tasks.length) return [onward("Next task", `learn/${name}.${this.progress.index + 1}`)];
    const next = LESSONS[LESSONS.indexOf(this.lesson) + 1];
    return [next ? onward(`Next: ${next.title}`, `learn/${next.name}`) : onward("That was all. Play freely", "raft/1"), ...(more ? [make("a", { href: `#${more[1]}` }, more[0])] : [])];
  }
}
