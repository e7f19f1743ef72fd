// The lesson panel: the current task, the result of the previous one, the final question, and navigation.
//
// A lesson's part of the link is NAME.TASK, where TASK is the task that started the run. Completed lessons are saved in localStorage.

import { change, make } from "../elements.js";
import { addressOf, parseLink, until } from "../runs/link.js";
import { stepBeside } from "../runs/player.js";
import { $, button, show } from "../views/controls.js";
import { CHAPTERS, LESSONS } from "./course.js";
import { Progress } from "./progress.js";

const STORAGE_KEY = "quorate.lessons";

/// A paragraph in which *asterisks* mark bold text, such as the names of buttons.
const paragraph = (kind, text) =>
  make("p", { class: kind }, ...text.replace(/ (?=ms\b)/g, "\u00a0").split("*").map((part, i) => (i % 2 ? make("b", {}, part) : part)));
const onward = (text, link) => make("a", { class: "next", href: `#${link}` }, text);

/// Ignores the second click of a double click, which may hit a button that has just taken the place of the first.
const singleClick = (onClick) => (event) => event.detail > 1 || onClick();

/// The options are sorted, so that their order does not reveal the answer.
export const optionsOf = ({ right, wrong }) => [right, ...wrong].sort((a, b) => a.localeCompare(b, "en", { numeric: true }));

function solvedLessons() {
  try {
    return new Set(JSON.parse(localStorage.getItem(STORAGE_KEY)));
  } catch {
    return new Set();
  }
}

function saveSolved(name) {
  try {
    localStorage.setItem(STORAGE_KEY, JSON.stringify([...solvedLessons().add(name)]));
  } catch {
    // Storage is unavailable, so progress is not saved.
  }
}

export class Learn {
  /// `open` receives a link.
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

  /// Selects the link's lesson. Returns the link, with the task's initial run added if it names none.
  enter(link) {
    this.markPlace();
    this.lesson = this.progress = null;
    this.answers = []; // all so far
    this.answer = null; // the one whose result is shown
    if (link.lesson === undefined) return link;
    const [name, task] = link.lesson.split(".");
    const solved = solvedLessons();
    this.lesson = LESSONS.find((one) => one.name === name) || LESSONS.find((one) => !solved.has(one.name)) || LESSONS[0];
    this.first = this.lesson.tasks[task - 1]?.start ? task - 1 : 0;
    this.part = `${this.lesson.name}.${this.first + 1}`;
    return { ...(link.protocol ? link : parseLink(this.lesson.tasks[this.first].start)), lesson: this.part, view: this.lesson.view };
  }

  get isCompleted() {
    return this.answers.includes(this.lesson.question.right);
  }

  /// Points the header's link at the current place in the lesson, so that it leads back here from the playground.
  markPlace() {
    if (!this.progress) return;
    const { run, beside, since } = this.progress;
    change($("to-learn"), { href: this.isCompleted ? "#learn" : addressOf(run.link, Math.max(this.player.at, since), beside?.link) });
  }

  /// Checks the steps up to `number`. Returns true if a task is newly solved, or an attempt has newly failed.
  hasNewsUntil(number) {
    const { run, beside } = this.player;
    if (!this.lesson || run.link.lesson !== this.part) return false; // the previous lesson's run may still be loaded
    const { index, feedback } = this.progress ?? {};
    if (this.progress?.run !== run) this.progress = new Progress(this.lesson.tasks, this.first, run, beside);
    this.progress.lookUntil(number);
    const hasNews = this.progress.index !== index || ![feedback, ""].includes(this.progress.feedback);
    if (hasNews) $("lesson").scrollIntoView({ block: "nearest" }); // on a phone it may be scrolled out of view
    return hasNews;
  }

  /// Returns to the start of the task and discards the actions since then.
  retry() {
    const { run, beside, since, index } = this.progress;
    if (index === this.first) return this.open({ lesson: this.part });
    const other = stepBeside(this.progress, run.steps[since]);
    return this.open({ ...until(run.link, since), beside: other && until(beside.link, other.number) });
  }

  draw() {
    if (!this.progress) return;
    const { title, tasks, question } = this.lesson;
    const { index, task } = this.progress;
    const miss = task && (this.progress.miss || (this.player.isAtEnd && this.player.run.ended === "limit" && "The run has reached its step limit."));
    const isHinted = Boolean(task) && this.hinted === task;
    const isAtQuestion = index === tasks.length;
    const failure = task && !miss && this.progress.failure;
    const answer = isAtQuestion && this.answer;
    const isCompleted = isAtQuestion && this.isCompleted;
    this.markPlace();
    this.drawList();
    change($("lesson-title"), {}, title);
    change($("lesson-count"), {}, isCompleted ? "completed" : isAtQuestion ? "final question" : task ? `task ${index + 1} of ${tasks.length}` : `task ${index} solved`);
    show($("lesson-text"), [
      index > this.first && !miss && !failure && !isHinted && !answer && paragraph("learned", tasks[index - 1].learned),
      task && paragraph("task", task.text),
      miss && paragraph("missed", `${miss} Press *Try again*.`),
      failure && paragraph("missed", failure),
      isHinted && paragraph("hint", task.hint),
      isAtQuestion && paragraph("question", question.text),
      answer && !isCompleted && paragraph("missed", `*Not quite.* ${question.explanation}`),
      isCompleted && paragraph("learned", `*${question.right}.* ${question.explanation}`),
    ].filter(Boolean));
    show($("lesson-offers"), task ? (task.offers ?? []).map((offer) => this.buttonOf(offer)) : isAtQuestion && !isCompleted ? this.answerButtons() : this.nextLinks());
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

  /// Each of a task's own buttons can be used once.
  buttonOf([label, ...actions]) {
    const isTaken = this.progress.hasActed(actions[0], this.player.at);
    const press = async () => {
      if (this.isActing) return; // the button is disabled only when its steps have loaded
      this.isActing = true;
      await this.player.act(...actions);
      this.isActing = false;
    };
    return button(label, singleClick(press), { value: actions, ...(isTaken && { disabled: "" }) });
  }

  answerButtons() {
    if (this.answer) return [button("Answer again", singleClick(() => this.choose(null)))];
    const buttonOf = (option) => button(option, singleClick(() => this.choose(option)), { class: "option", ...(this.answers.includes(option) && { disabled: "" }) });
    return optionsOf(this.lesson.question).map(buttonOf);
  }

  /// Only the right answer completes the lesson. Null returns to the options.
  choose(option) {
    this.answer = option;
    if (option) this.answers.push(option);
    if (this.isCompleted) saveSolved(this.lesson.name);
    this.draw();
    $("lesson-offers").querySelector("a, button:enabled").focus();
  }

  nextLinks() {
    const { name, tasks, more } = this.lesson;
    if (this.progress.index < tasks.length) return [onward("Next task", `learn/${name}.${this.progress.index + 1}`)];
    const next = LESSONS[LESSONS.indexOf(this.lesson) + 1];
    return [next ? onward(`Next: ${next.title}`, `learn/${next.name}`) : onward("Course complete. Open the playground", "raft/1"), ...(more ? [make("a", { href: `#${more[1]}` }, more[0])] : [])];
  }
}
