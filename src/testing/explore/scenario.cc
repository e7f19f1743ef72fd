#include "testing/explore/scenario.h"

#include "base/assert.h"
#include "testing/explore/combined_steps.h"
#include "testing/explore/describe.h"

namespace quorate::explore {

namespace {

void tell(const StepTable& table, const World& world, const Action& action, std::size_t number,
          std::vector<std::string>& scenario) {
  const Packet* packet = action.input.kind == InputKind::deliver ? &table.packet(action.input.argument) : nullptr;
  std::vector<std::string> lines;
  (void)take_step(table.model(), table.replica(world.replicas[action.node]), action.input, packet, &lines);
  for (std::size_t i = 0; i < lines.size(); ++i) {
    std::string margin = i == 0 ? std::to_string(number) + "." : "";
    margin.resize(4 + std::size_t{4} * action.node, ' ');
    scenario.push_back(margin + lines[i]);
  }
}

void describe(const StepTable& table, const World& world, std::vector<std::string>& scenario) {
  scenario.emplace_back("in the end:");
  for (std::size_t n = 0; n < table.model().bounds.nodes; ++n) {
    const Replica& replica = table.replica(world.replicas[n]);
    const std::uint64_t term = replica.core->status().term.value();
    scenario.push_back("    " + words(replica.id) + (replica.role == consensus::Role::leader ? " leads" : " is in") +
                       " term " + words(term) + ", has decided " + words(replica.commit.value()) + ", disk " +
                       words(replica.durable.log) +
                       (replica.unconfirmed.empty() ? "" : ", unsynced " + words(replica.written.log)));
  }
}

}  // namespace

Scenario tell_scenario(Tables& tables, Symmetry& symmetry, std::span<const std::uint16_t> path) {
  Scenario scenario;
  CombinedSteps combined(tables);
  std::vector<Action> how;
  World kept = beginning(tables, how);  // the world with the node names that the search used
  World told = first_incarnations(tables.steps.model());
  Permutation to_told = symmetry.normalise(kept).inverse();
  std::size_t number = 0;
  for (const Action& action : how) {
    tell(tables.steps, told, action, ++number, scenario.lines);
    (void)carry_out(tables, action, told);
  }
  told.budget = tables.steps.model().bounds.budget;
  for (const std::uint16_t chosen : path) {
    combined.start(kept);
    for (std::size_t i = 0; i <= chosen; ++i) {
      const bool is_there = combined.next();
      QUORATE_ASSERT(is_there, "a path goes from step to step", chosen, i);
    }
    for (const Action& action : combined.steps()) {
      const Action own = symmetry.renamed(action, to_told);
      tell(tables.steps, told, own, ++number, scenario.lines);
      scenario.violation = carry_out(tables, own, told).violation;
    }
    kept = combined.end();
    to_told = to_told.after(symmetry.normalise(kept).inverse());
  }
  describe(tables.steps, told, scenario.lines);
  return scenario;
}

}  // namespace quorate::explore
