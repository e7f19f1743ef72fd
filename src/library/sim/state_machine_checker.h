#pragma once
// Creates the state machines of a run, and checks the first replica that applies each command: against the user's
// invariant and model, and against *twins*. A twin is a new state machine that immediately loads the replica's state,
// and then applies the next commands too. So a mistake in `save` or `load` shows at the first command that it affects,
// not at a later restart. Some twins are kept for long, because a mistake may show only many commands later.
//
// Checks LB-5: the state machine throws nothing, keeps its invariant, replies as the model does, and saves its fields.
// Owned by the run.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "library/sim/field_check.h"
#include "library/sim/history.h"
#include "library/sim/instrumented_state_machine.h"
#include "quorate/simulate.h"

namespace quorate::library::simulated {

class StateMachineChecker {
 public:
  /// The referenced arguments must outlive the checker. Each twin is kept until at least `twins` newer ones exist; 0
  /// means no twins.
  StateMachineChecker(const std::vector<v1::detail::Subject>& kinds, const v1::Simulation& options, History& history,
                      sim::Random random, std::size_t twins = 1);

  /// Returns a StateMachineType that creates InstrumentedStateMachines. Its `check` function rejects a command whose id
  /// is 0.
  [[nodiscard]] v1::detail::StateMachineType type_for(std::shared_ptr<ProcessState> host);
  [[nodiscard]] const std::vector<v1::detail::Subject>& kinds() const { return kinds_; }
  [[nodiscard]] History& history() const { return history_; }

  /// Runs a function of the user's state machine. Does nothing after a violation.
  void call(ProcessState& host, std::string_view function, std::uint64_t ordinal, const std::function<void()>& body);
  /// The raw bytes of the user's state machine object, for on_first().
  [[nodiscard]] std::string bytes_of(const InstrumentedStateMachine& state_machine) const;
  /// Checks the first application of a command by any replica. `before` is the result of bytes_of() before the command.
  void on_first(const InstrumentedStateMachine& state_machine, std::string_view before, const v1::Step& step,
                std::string_view command, const std::string& reply);
  /// Creates a state machine of the class `kind` in a fake process of its own.
  [[nodiscard]] std::unique_ptr<InstrumentedStateMachine> make_alone(const std::string& name, std::size_t kind,
                                                                     const v1::Path& directory);
  /// Creates a state machine of the class `kind`, and loads `saved` into it.
  std::unique_ptr<InstrumentedStateMachine> load_twin(std::size_t kind, const std::string& saved);
  /// Call it after commands were removed from the end of the history. Recreates the reference model, and applies the
  /// remaining commands to it.
  void start_over();

 private:
  struct Twin {
    std::unique_ptr<InstrumentedStateMachine> state_machine;
    std::size_t expires_at = 0;  ///< a value of `twins_made_`
  };

  void add_twin(const InstrumentedStateMachine& original, std::string_view before);

  const std::vector<v1::detail::Subject>& kinds_;
  const v1::Simulation& options_;
  History& history_;
  sim::Random random_;
  std::function<std::string(v1::Step, std::string_view)> model_;
  std::vector<std::pair<v1::Step, std::string>> given_to_model_;
  std::vector<FieldCheck> fields_;                ///< one for each state machine class, indexed by its `kind`
  std::map<std::string, std::size_t> instances_;  ///< the number of state machines that each member has had
  const std::size_t min_twins_;
  std::size_t twins_made_ = 0;
  std::vector<Twin> twins_;
};

}  // namespace quorate::library::simulated
