#pragma once
// An operator who knows nothing about the faults, and does what `quorate doctor` prints.
//
// The operator reads only text: the action of each problem, the log of a failed start, and the guides that those name.
// On a machine, the operator also sees whether its process runs, and whether it or its data is gone for good.
// After the first action that changes something, the operator asks `doctor` again.
//
// An error is advice that the operator does not understand, or cannot follow.

#include <algorithm>
#include <cctype>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/text.h"
#include "tests/model/advice/site_for_test.h"

namespace quorate::advice {

class Operator {
 public:
  explicit Operator(Site& site) : site_(site), size_(site.members.size()) {}

  /// Goes through the problems in their order, until an action changes something.
  [[nodiscard]] Status follow(const std::vector<doctor::Problem>& problems) {
    for (const doctor::Problem& problem : problems) {
      const Outcome acted = problem.is_warning ? Outcome(false) : follow(problem.cause);
      QUORATE_TRY(acted);
      if (*acted) {
        break;
      }
    }
    return {};
  }

  /// Set once the operator has followed advice that announces a loss. The writes up to this revision must stay.
  std::optional<std::int64_t> promised_revision;

 private:
  using Outcome = Result<bool>;  ///< true if something has changed
  using Machines = std::vector<Machine*>;

  struct Remedy {
    std::string_view words;
    Outcome (Operator::*carry_out)(const health::Finding&);
  };

  [[nodiscard]] Outcome follow(const health::Finding& finding) {
    static constexpr Remedy kRemedies[] = {
        {"; if a start fails, the log says why", &Operator::start},
        {"check the power and the network, and start", &Operator::check_machines},
        {"(`kill -CONT PID`)", &Operator::resume},
        {"repair the network between", &Operator::repair_network},
        {"free disk space", &Operator::free_disk_space},
        {"restore its data directory (is its disk mounted?)", &Operator::restore_or_replace},
        {"If a member is lost, run `quorate member remove`", &Operator::start_or_remove},
        {"start all other members", &Operator::start_all},
        {"start all members. Only if that is impossible", &Operator::start_all_or_continue},
        {"`quorate member rejoin", &Operator::rejoin},
        {"no action is needed", &Operator::wait},
        {"it returns by itself", &Operator::wait},
    };
    const auto fits = [&finding](const Remedy& remedy) { return finding.advice.contains(remedy.words); };
    if (std::ranges::count_if(kRemedies, fits) != 1) {
      return cannot("tell what to do from: " + finding.advice);
    }
    return (this->*std::ranges::find_if(kRemedies, fits)->carry_out)(finding);
  }

  // ---- the remedies

  Outcome start(const health::Finding& finding) {
    const Outcome started = start_each(named_after("start ", finding.advice));
    return started == false ? last_resort(finding) : started;
  }

  Outcome check_machines(const health::Finding& finding) {
    bool has_changed = false;
    Machines stopped;
    for (Machine* machine : named_after("start ", finding.advice)) {
      has_changed |= !machine->is_gone && reconnect(*machine);
      if (!machine->is_running()) {
        stopped.push_back(machine);
      }
    }
    const Outcome started = start_each(stopped);
    QUORATE_TRY(started);
    return *started || has_changed ? Outcome(true) : last_resort(finding);
  }

  Outcome resume(const health::Finding& finding) {
    for (Machine* machine : named_after("resume ", finding.advice)) {
      act("resumes " + machine->name());
      machine->resume();
    }
    return true;
  }

  Outcome repair_network(const health::Finding& finding) {
    bool has_changed = false;
    for (const Machine* machine : named_after("between ", finding.advice)) {
      has_changed |= reconnect(*machine);
    }
    // The fault may be at the other end.
    for (const Machine* machine : has_changed ? Machines() : site_.members) {
      has_changed |= reconnect(*machine);
    }
    return has_changed ? Outcome(true) : cannot("repair a network that works");
  }

  Outcome free_disk_space(const health::Finding& finding) {
    Machine& machine = subject_of(finding);
    act("frees space on " + machine.name());
    machine.set_free_bytes(std::nullopt);
    return true;
  }

  Outcome restore_or_replace(const health::Finding& finding) {
    Machine& machine = subject_of(finding);
    if (machine.has_unmounted_disk()) {
      mount_disk(machine);
      return true;
    }
    return finding.advice.contains(kIfLost) ? last_resort(finding) : replace({&machine});
  }

  Outcome start_or_remove(const health::Finding& finding) {
    const Machines named = named_after("start ", finding.advice);
    const Outcome started = start_each(named);
    const bool has_majority = !finding.advice.contains("without a majority") || has_leader();
    return started == false && has_majority ? replace(named) : started;
  }

  Outcome start_all(const health::Finding& /*finding*/) { return start_each(stopped_members()); }

  Outcome start_all_or_continue(const health::Finding& finding) {
    if (const Outcome started = start_all(finding); started != false) {
      return started;
    }
    site_.wait(kElectionTimeoutsInAMinute);
    return has_leader() ? Outcome(true) : continue_from_newest_disk(finding.advice);
  }

  Outcome continue_from_newest_disk(std::string_view advice) {
    const Machines newest = named_after("keep their directories, and start ", advice);
    if (newest.empty() || newest != named_after("without the writes that ", advice)) {
      return cannot("tell what a recovery will lose from: " + std::string(advice));
    }
    return force_new_cluster(*newest.front(), sim::kv_service_of(*newest.front()).store().revision());
  }

  Outcome rejoin(const health::Finding& finding) {
    if (!has_leader()) {
      return false;
    }
    Machine& machine = subject_of(finding);
    act("lets " + machine.name() + " rejoin");
    if (finding.impact.contains("may have acknowledged writes that the others lack")) {
      promised_revision = 0;
    }
    machine.stop();
    machine.end_quarantine();
    machine.try_start();
    return true;
  }

  Outcome wait(const health::Finding& /*finding*/) { return false; }

  /// Follows "Only if ... permanently lost: ...", if that is so. The machines of the problem itself are lost.
  Outcome last_resort(const health::Finding& finding) {
    const std::size_t condition = finding.advice.find("Only if ");
    if (condition == std::string::npos) {
      return cannot("bring the members back, and the action has no last resort: " + finding.advice);
    }
    const std::string_view resort = std::string_view(finding.advice).substr(condition);
    if (!std::ranges::all_of(named_after("Only if ", resort), &Machine::is_lost)) {
      return false;
    }
    if (resort.contains("#replacing-a-member")) {
      return replace(named_after("start ", finding.advice));
    }
    if (resort.contains("with --force-new-cluster")) {
      return continue_from_newest_disk(resort);
    }
    const Machines survivor = named_after("--endpoints ", resort);
    if (!resort.contains("#quorum-loss") || survivor.empty()) {
      return cannot("tell what to do from: " + std::string(resort));
    }
    constexpr std::string_view kPromise = "has the data up to revision ";
    const std::size_t promise = finding.impact.find(kPromise);
    if (promise == std::string::npos || !finding.impact.contains("later writes are lost")) {
      return cannot("tell what a recovery will lose from: " + finding.impact);
    }
    return force_new_cluster(*survivor.front(), std::stoll(finding.impact.substr(promise + kPromise.size())));
  }

  // ---- on the machines

  /// False if all of them are lost, or refuse to start because their data is.
  Outcome start_each(const Machines& machines) {
    bool has_changed = false;
    for (Machine* machine : machines) {
      if (machine->is_running() && !machine->is_lost()) {
        return cannot("start " + machine->name() + ", which is running");
      }
      if (machine->is_gone || machine->is_running()) {
        continue;
      }
      has_changed |= machine->is_off;
      act("starts " + machine->name());
      machine->try_start();
      if (!machine->is_running()) {
        site_.note("    its log says: " + machine->log);
        if (!machine->log.contains("put its data directory back, or replace the member")) {
          return cannot("tell what to do from: " + machine->log);
        }
        if (machine->has_unmounted_disk()) {
          mount_disk(*machine);
        }
      }
      has_changed |= machine->is_running();
    }
    return has_changed;
  }

  void mount_disk(Machine& machine) {
    act("mounts the disk of " + machine.name());
    machine.stop();
    machine.mount_disk();
    machine.try_start();
  }

  bool reconnect(const Machine& machine) {
    const bool was_cut_off = site_.reconnect(machine);
    if (was_cut_off) {
      act("repairs the network of " + machine.name());
    }
    return was_cut_off;
  }

  // ---- the guides

  /// docs/operating/membership.md#replacing-a-member, for the first of the members.
  Outcome replace(const Machines& lost) {
    Machine& machine = *lost.at(0);
    act("replaces " + machine.name());
    give_up(machine);
    if (!site_.change_members({.kind = service::MemberChange::Kind::remove, .node = machine.id()})) {
      return cannot("remove " + machine.name());
    }
    return add_members();
  }

  /// docs/operating/disaster-recovery.md#quorum-loss
  Outcome force_new_cluster(Machine& survivor, std::int64_t revision) {
    act("forces a new cluster on " + survivor.name());
    promised_revision = revision;
    for (Machine* machine : Machines(site_.members)) {
      machine == &survivor ? machine->stop() : give_up(*machine);
    }
    survivor.is_forced = true;
    survivor.try_start();
    survivor.is_forced = false;
    return add_members();
  }

  void give_up(Machine& machine) {
    machine.stop();
    site_.cluster.lose(machine);
    std::erase(site_.members, &machine);
  }

  Outcome add_members() {
    using enum service::MemberChange::Kind;
    while (site_.members.size() < size_) {
      const NodeId id = site_.cluster.next_id();
      if (!site_.change_members({.kind = add_learner, .node = id, .urls = sim::peer_url_of(id.value())})) {
        return cannot("add " + sim::short_name_of(id));
      }
      site_.start_new_member();
      if (!site_.change_members({.kind = promote, .node = id})) {
        return cannot("promote " + sim::short_name_of(id));
      }
    }
    return true;
  }

  // ---- reading

  /// The members in a list such as "n1, n2 and n3" that follows the first occurrence of `words`.
  [[nodiscard]] Machines named_after(std::string_view words, std::string_view text) const {
    Machines named;
    const std::size_t at = text.find(words);
    for (const std::string_view word : split(at == text.npos ? "" : text.substr(at + words.size()), ' ')) {
      if (word.size() >= 2 && word[0] == 'n' && std::isdigit(word[1]) != 0) {
        named.push_back(&site_.cluster.server<Machine>(std::stoull(std::string(word.substr(1)))));
        if (std::isdigit(word.back()) == 0 && word.back() != ',') {
          break;
        }
      } else if (word != "and") {
        break;
      }
    }
    return named;
  }
  [[nodiscard]] Machine& subject_of(const health::Finding& finding) const {
    return *named_after("member ", finding.headline).at(0);
  }

  [[nodiscard]] Machines stopped_members() const {
    Machines stopped = site_.members;
    std::erase_if(stopped, [](const Machine* one) { return one->is_running(); });
    return stopped;
  }
  [[nodiscard]] bool has_leader() const { return site_.cluster.leader_of(node::kFirstGroup) != nullptr; }

  void act(const std::string& what) { site_.note("  the operator " + what); }
  [[nodiscard]] static Outcome cannot(const std::string& what) {
    return fail(ErrorCode::invalid, "the operator cannot " + what);
  }

  static constexpr std::string_view kIfLost = "permanently lost: ";
  static constexpr int kElectionTimeoutsInAMinute = 60;

  Site& site_;
  const std::size_t size_;
};

}  // namespace quorate::advice
