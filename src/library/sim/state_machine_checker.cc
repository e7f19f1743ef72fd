#include "library/sim/state_machine_checker.h"

#include <exception>
#include <sstream>

namespace quorate::library::simulated {
namespace {

/// Calls `body` with the stack `bytes` deeper, so that state machines of different processes see different stack
/// addresses.
[[gnu::noinline]] void call_deeper(std::size_t bytes, const std::function<void()>& body) {
  auto* const volatile gap = static_cast<char*>(__builtin_alloca(bytes));
  body();
  *gap = 0;
}

}  // namespace

StateMachineChecker::StateMachineChecker(const std::vector<v1::detail::Subject>& kinds, const v1::Simulation& options,
                                         History& history, sim::Random random)
    : kinds_(kinds), options_(options), history_(history), random_(random), model_(options.model) {
  for (const v1::detail::Subject& kind : kinds_) {
    fields_.emplace_back(kind.object_bytes, kind.has_padding);
  }
}

v1::detail::StateMachineType StateMachineChecker::type_for(std::shared_ptr<ProcessState> host) {
  v1::detail::StateMachineType type = kinds_[host->kind].type;
  type.check = [](std::string_view command) { return std::string(number_before(command) == 0 ? "it is wrong" : ""); };
  type.make = [this, host = std::move(host)](const v1::Path& directory) {
    if (++host->state_machines_made > 1) {
      history_.count("sim.machine_replaced");
    }
    return std::make_unique<InstrumentedStateMachine>(*this, host, directory);
  };
  return type;
}

void StateMachineChecker::call(ProcessState& host, std::string_view function, std::uint64_t ordinal,
                               const std::function<void()>& body) {
  const auto fail = [&](const std::string& what) {
    history_.fail("LB-5", ordinal, std::string(function) + " of " + host.name + " throws: " + what);
  };
  if (history_.has_failed()) {
    return;
  }
  try {
    const ScopedProcessEnv inside(host.process_env);
    call_deeper(16 * (1 + static_cast<std::size_t>(host.process_env.process_id) % 256), body);
  } catch (const std::exception& thrown) {
    fail(thrown.what());
  } catch (...) {
    fail("something that is not a std::exception");
  }
}

std::string StateMachineChecker::bytes_of(const InstrumentedStateMachine& state_machine) const {
  return fields_[state_machine.kind()].bytes_of(state_machine.users_object());
}

void StateMachineChecker::on_first(const InstrumentedStateMachine& state_machine, std::string_view before,
                                   const v1::Step& step, std::string_view command, const std::string& reply) {
  const v1::detail::Subject& kind = kinds_[state_machine.kind()];
  const std::uint64_t ordinal = state_machine.ordinal();
  if (step.version > kind.type.version) {
    history_.fail("LB-4", ordinal,
                  "a state machine of version " + std::to_string(kind.type.version) + " gets a higher one");
  }
  if (const std::string wrong = kind.invariant ? kind.invariant(state_machine.users_object()) : ""; !wrong.empty()) {
    history_.fail("LB-5", ordinal, "the invariant does not hold: " + wrong);
  }
  if (model_) {
    given_to_model_.emplace_back(step, command.substr(kNumberBytes));
    if (const std::string expected = model_(step, given_to_model_.back().second); expected != reply) {
      history_.fail("LB-5", ordinal,
                    "the state machine replies " + shown(reply) + ", but the model replies " + shown(expected));
    }
  }
  if (twin_ != nullptr && kinds_[twin_->kind()].type.version < step.version) {
    twin_.reset();
  } else if (twin_ != nullptr) {
    twin_->apply(step, command);
  }
  if (kind.type.is_on_disk || history_.has_failed() || !history_.wants_state(ordinal)) {
    return;
  }
  twin_ = load_twin(state_machine.kind(), state_machine.saved());
  if (!options_.has_unsaved_fields && !state_machine.has_digest() && !history_.has_failed()) {
    if (const auto field = fields_[state_machine.kind()].on_applied(before, bytes_of(state_machine))) {
      history_.fail("LB-5", ordinal, *field);
    }
  }
}

std::unique_ptr<InstrumentedStateMachine> StateMachineChecker::load_twin(std::size_t kind, const std::string& saved) {
  const sim::Random source = random_.split("twin");
  const FakeProcessEnv process_env(static_cast<std::uint32_t>(random_.next()), source);
  auto twin = std::make_unique<InstrumentedStateMachine>(
      *this, std::make_shared<ProcessState>(ProcessState{"a new state machine", kind, process_env}), v1::Path());
  if (!history_.has_failed()) {
    const std::string fresh = bytes_of(*twin);
    std::istringstream in(saved);
    twin->load(in);
    fields_[kind].on_loaded(fresh, bytes_of(*twin));
  }
  return twin;
}

void StateMachineChecker::start_over() {
  twin_.reset();
  if (model_) {
    model_ = options_.model;
    given_to_model_.resize(history_.size());
    for (const auto& [step, command] : given_to_model_) {
      model_(step, command);
    }
  }
}

}  // namespace quorate::library::simulated
