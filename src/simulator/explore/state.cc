#include "simulator/explore/state.h"

#include <algorithm>

#include "base/assert.h"
#include "simulator/explore/checks.h"

namespace quorate::explore {

using consensus::Role;
using consensus::TimerKind;

namespace {

class Lister {
 public:
  Lister(const Model& model, const State& state, std::uint8_t node, const Replica& replica, std::vector<Action>& out)
      : model_(model), state_(state), node_(node), replica_(replica), out_(out) {}

  /// Lists the node's enabled actions, except message deliveries. `hanging` is the number of disks that already hang. A
  /// disk may hang only if its node can still crash, because only a crash makes the hang observable.
  void list(std::size_t hanging) const {
    const Budget& left = state_.budget;
    const Budget& all = model_.bounds.budget;
    const bool keeps_log = model_.protocol.cores.keeps_log();
    const bool takes_requests = replica_.role == Role::leader || !keeps_log;
    const bool leads = replica_.role == Role::leader;
    add_if(!model_.bounds.reduced && !replica_.unconfirmed.empty(), InputKind::confirm);
    const bool may_crash = left.crashes > 0 && (model_.bounds.crashing == 0 || model_.bounds.crashing == node_ + 1U);
    add_if(model_.bounds.reduced && may_crash && hanging < left.crashes && !replica_.disk_hangs, InputKind::hang);
    add_if(left.elections > 0 && node_ < model_.campaigners() && replica_.is_armed(TimerKind::election),
           InputKind::election);
    add_if(!keeps_log && left.elections > 0 && replica_.is_armed(TimerKind::retry), InputKind::retry);
    add_if(left.heartbeats > 0 && replica_.is_armed(TimerKind::heartbeat), InputKind::heartbeat);
    add_if(left.heartbeats > 0 && replica_.is_armed(TimerKind::notice), InputKind::notice);
    add_if(left.proposals > 0 && takes_requests, InputKind::propose, all.proposals - left.proposals + 1U);
    add_if(left.reads > 0 && takes_requests, InputKind::read, all.reads - left.reads + 1U);
    for (std::uint32_t i = 0; i < model_.bounds.targets.size(); ++i) {
      add_if(left.reconfigurations > 0 && leads, InputKind::reconfigure, i);
    }
    const std::size_t max_kept = model_.bounds.reduced ? 0 : replica_.unconfirmed.size();
    for (std::uint32_t kept = 0; kept <= max_kept; ++kept) {
      add_if(may_crash && (hanging < left.crashes || replica_.disk_hangs), InputKind::crash, kept);
    }
  }

  void add_if(bool may, InputKind kind, std::uint32_t argument = 0) const {
    if (may) {
      out_.push_back({node_, {.kind = kind, .argument = argument}});
    }
  }

 private:
  const Model& model_;
  const State& state_;
  std::uint8_t node_;
  const Replica& replica_;
  std::vector<Action>& out_;
};

void spend(Budget& left, InputKind kind) {
  switch (kind) {
    case InputKind::election:
    case InputKind::retry: --left.elections; break;
    case InputKind::heartbeat:
    case InputKind::notice: --left.heartbeats; break;
    case InputKind::crash: --left.crashes; break;
    case InputKind::propose: --left.proposals; break;
    case InputKind::read: --left.reads; break;
    case InputKind::reconfigure: --left.reconfigurations; break;
    case InputKind::deliver:
    case InputKind::confirm:
    case InputKind::hang: break;
  }
}

/// Adds the effects of the replica step in `row` to the state's history. Returns a description of the violation, or an
/// empty string.
std::string enter_into_history(Tables& tables, const StepTable::Row& row, const Action& action, Replicas replicas,
                               State& state) {
  const NodeId node(action.node + 1U);
  History history = tables.histories.at(state.history);
  if (action.input.kind == InputKind::crash) {
    std::erase_if(history.reads, [node](const History::OpenRead& read) { return read.node == node; });
  } else if (action.input.kind == InputKind::read) {
    history.reads.push_back(
        {node, RequestId(action.input.argument), LogIndex(history.decided.size() + history.cells.size())});
  }
  std::string broken;
  for (const Observation& observation : tables.steps.observations(row)) {
    if (broken.empty()) {
      broken = check_observation(observation, node, replicas, tables.steps.model().protocol.cores.ids_identify_prefix,
                                 history);
    }
  }
  state.history = tables.histories.intern(std::move(history));
  return broken;
}

/// Checks a step that was just applied to `state`, and adds its effects to the history.
std::string checker(Tables& tables, std::uint32_t number, const Action& action, State& state) {
  const StepTable::Row& row = tables.steps.row(number);
  const bool starts_or_ends_read = action.input.kind == InputKind::read || action.input.kind == InputKind::crash;
  const bool makes_history = row.observations != 0 || starts_or_ends_read;
  if (!row.log_changed && !makes_history) {
    return "";
  }
  const std::size_t nodes = tables.steps.model().bounds.nodes;
  std::array<const Replica*, kMaxNodes> all{};
  for (std::size_t n = 0; n < nodes; ++n) {
    all[n] = &tables.steps.replica(state.replicas[n]);
  }
  const Replicas replicas = std::span(all).first(nodes);
  const bool may_break_matching = row.log_changed && tables.steps.model().protocol.cores.ids_identify_prefix;
  std::string broken = may_break_matching ? check_log_matching(NodeId(action.node + 1U), replicas) : "";
  if (!makes_history || !broken.empty()) {
    return broken;
  }
  Hasher hasher;
  hasher.add(std::uint64_t{state.history} << 32 | number);
  if (const std::uint32_t known = tables.history_after.at(hasher.value()); known != NumberMap::kNone) {
    state.history = known;
    return "";
  }
  const std::size_t decided_before = tables.histories.at(state.history).decided.size();
  broken = enter_into_history(tables, row, action, replicas, state);
  // Cache the result, unless the step was the first to decide an entry. The check of such a step also reads the other
  // nodes' disks, which are not part of the cache key.
  if (broken.empty() && tables.histories.at(state.history).decided.size() == decided_before) {
    tables.history_after.at(hasher.value()) = state.history;
  }
  return broken;
}

/// Adds the messages that the step in row `row` of the StepTable sends to their receivers' inboxes. Returns true if any
/// inbox changed.
bool send(Tables& tables, std::uint32_t row, State& state) {
  const unsigned receivers = tables.steps.row(row).receivers;
  bool is_new = false;
  for (std::size_t n = 0; receivers >> n != 0; ++n) {
    if ((receivers >> n & 1U) != 0) {
      const std::uint32_t before = state.inbox[n];
      state.inbox[n] = tables.inbox.with(before, tables.inbox.sent(row, n), state.replicas[n]);
      is_new |= state.inbox[n] != before;
    }
  }
  return is_new;
}

/// Delivers one message or one write completion that has an effect. Returns false if there is none.
bool let_messages_arrive(Tables& tables, State& state, std::vector<Action>& how) {
  std::vector<Action> actions;
  const auto nodes = static_cast<std::uint8_t>(tables.steps.model().bounds.nodes);
  for (std::uint8_t node = 0; node < nodes; ++node) {
    list_actions(tables, state, node, actions);
    for (const Action& action : actions) {
      State next = state;
      const bool is_wanted = action.input.kind == InputKind::deliver || action.input.kind == InputKind::confirm;
      if (is_wanted && apply_action(tables, action, next).change != Outcome::Change::none) {
        state = next;
        how.push_back({.node = node, .input = action.input});
        return true;
      }
    }
  }
  return false;
}

}  // namespace

std::uint64_t State::hash_without_inboxes(std::size_t nodes) const {
  Hasher hasher;
  for (std::size_t n = 0; n < nodes; ++n) {
    hasher.add(std::uint64_t{replicas[n]});
  }
  hasher.add(std::uint64_t{budget.packed()} << 32 | history);
  return hasher.value();
}

void State::pack(std::size_t nodes, std::span<std::uint32_t> words) const {
  std::copy_n(replicas.begin(), nodes, words.begin());
  std::copy_n(inbox.begin(), nodes, words.begin() + static_cast<std::ptrdiff_t>(nodes));
  words[2 * nodes] = budget.packed();
  words[2 * nodes + 1] = history;
}

void State::unpack(std::size_t nodes, std::span<const std::uint32_t> words) {
  std::ranges::copy(words.first(nodes), replicas.begin());
  std::ranges::copy(words.subspan(nodes, nodes), inbox.begin());
  budget = Budget::unpacked(words[2 * nodes]);
  history = words[2 * nodes + 1];
}

void list_actions(Tables& tables, const State& state, std::uint8_t node, std::vector<Action>& out) {
  const Model& model = tables.steps.model();
  out.clear();
  std::size_t hanging = 0;
  for (std::size_t n = 0; n < model.bounds.nodes; ++n) {
    hanging += tables.steps.replica(state.replicas[n]).disk_hangs ? 1 : 0;
  }
  Lister(model, state, node, tables.steps.replica(state.replicas[node]), out).list(hanging);
  for (const auto& [packet, row] : tables.arrivals.of(state.replicas[node], state.inbox[node])) {
    out.push_back({node, {.kind = InputKind::deliver, .argument = packet}, row});
  }
}

Outcome apply_action(Tables& tables, const Action& action, State& state) {
  const std::uint32_t before = state.replicas[action.node];
  const std::uint32_t history_before = state.history;
  const std::uint32_t number = action.row != NumberMap::kNone ? action.row : tables.steps.step(before, action.input);
  state.replicas[action.node] = tables.steps.row(number).next;
  spend(state.budget, action.input.kind);
  Outcome outcome{.violation = checker(tables, number, action, state)};
  const bool is_visible =
      send(tables, number, state) || state.history != history_before || tables.steps.row(number).log_changed;
  const bool is_changed = is_visible || state.replicas[action.node] != before;
  if (is_visible || (is_changed && !tables.steps.model().bounds.reduced)) {
    outcome.change = Outcome::Change::visible;
    state.inbox[action.node] = tables.inbox.heard_by(state.replicas[action.node], state.inbox[action.node]);
  } else if (is_changed) {
    outcome.change = Outcome::Change::invisible;
  }
  return outcome;
}

State first_incarnations(const Model& model) {
  State state;
  for (std::uint32_t n = 0; n < model.bounds.nodes; ++n) {
    state.replicas[n] = n;
  }
  state.budget = model.bounds.budget;
  return state;
}

State initial_state(Tables& tables, std::vector<Action>& how) {
  const Model& model = tables.steps.model();
  State state = first_incarnations(model);
  if (!model.bounds.begins_with_change) {
    return state;
  }
  const auto request_first = [&](InputKind kind) {
    how.push_back({.node = 0, .input = {.kind = kind}});
    const Outcome outcome = apply_action(tables, how.back(), state);
    QUORATE_ASSERT(outcome.violation.empty(), "nothing is wrong before the search begins");
  };
  request_first(InputKind::election);
  while (let_messages_arrive(tables, state, how)) {
  }
  state.inbox = {};  // drop the election's messages, so that none of them is delivered again
  request_first(InputKind::reconfigure);
  state.budget = model.bounds.budget;
  return state;
}

}  // namespace quorate::explore
