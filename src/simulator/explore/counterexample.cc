#include "simulator/explore/counterexample.h"

#include "base/assert.h"
#include "simulator/explore/combined_steps.h"
#include "simulator/explore/describe.h"

namespace quorate::explore {

namespace {

void print_step(const StepTable& table, const State& state, const Action& action, std::size_t number,
                std::vector<std::string>& scenario) {
  const Packet* packet = action.input.kind == InputKind::deliver ? &table.packet(action.input.argument) : nullptr;
  std::vector<std::string> lines;
  (void)take_step(table.model(), table.replica(state.replicas[action.node]), action.input, packet, &lines);
  for (std::size_t i = 0; i < lines.size(); ++i) {
    std::string margin = i == 0 ? std::to_string(number) + "." : "";
    margin.resize(4 + std::size_t{4} * action.node, ' ');
    scenario.push_back(margin + lines[i]);
  }
}

void describe(const StepTable& table, const State& state, std::vector<std::string>& scenario) {
  scenario.emplace_back("in the end:");
  for (std::size_t n = 0; n < table.model().bounds.nodes; ++n) {
    const Replica& replica = table.replica(state.replicas[n]);
    const std::uint64_t term = replica.core->status().term.value();
    scenario.push_back("    " + to_text(replica.id) + (replica.role == consensus::Role::leader ? " leads" : " is in") +
                       " term " + to_text(term) + ", has decided " + to_text(replica.commit.value()) + ", disk " +
                       to_text(replica.durable.log) +
                       (replica.unconfirmed.empty() ? "" : ", unsynced " + to_text(replica.written.log)));
  }
}

}  // namespace

Counterexample build_counterexample(Tables& tables, Symmetry& symmetry, std::span<const std::uint16_t> path) {
  Counterexample scenario;
  CombinedSteps combined(tables);
  std::vector<Action> how;
  State kept = initial_state(tables, how);  // nodes are numbered as in the search, not as printed
  State reported = first_incarnations(tables.steps.model());
  Permutation to_printed = symmetry.normalise(kept).inverse();
  std::size_t number = 0;
  for (const Action& action : how) {
    print_step(tables.steps, reported, action, ++number, scenario.lines);
    (void)apply_action(tables, action, reported);
  }
  reported.budget = tables.steps.model().bounds.budget;
  for (const std::uint16_t chosen : path) {
    combined.start(kept);
    for (std::size_t i = 0; i <= chosen; ++i) {
      const bool is_there = combined.next();
      QUORATE_ASSERT(is_there, "a path goes from step to step", chosen, i);
    }
    for (const Action& action : combined.steps()) {
      const Action own = symmetry.renamed(action, to_printed);
      print_step(tables.steps, reported, own, ++number, scenario.lines);
      scenario.violation = apply_action(tables, own, reported).violation;
    }
    kept = combined.end();
    to_printed = to_printed.after(symmetry.normalise(kept).inverse());
  }
  describe(tables.steps, reported, scenario.lines);
  return scenario;
}

}  // namespace quorate::explore
