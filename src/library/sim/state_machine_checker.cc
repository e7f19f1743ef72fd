#include "library/sim/state_machine_checker.h"

#include <exception>
#include <sstream>

#include "library/sim/crash_report.h"

namespace quorate::library::simulated {
namespace {

/// One twin in this many is kept for twice as many commands.
constexpr std::size_t kLongLivedTwinInterval = 32;

/// Calls `body` with the stack `bytes` deeper, so that state machines of different processes see different stack
/// addresses.
[[gnu::noinline]] void call_deeper(std::size_t bytes, const std::function<void()>& body) {
  auto* const volatile gap = static_cast<char*>(__builtin_alloca(bytes));
  body();
  *gap = 0;
}

}  // namespace

StateMachineChecker::StateMachineChecker(const std::vector<v1::detail::Subject>& kinds, const v1::Simulation& options,
                                         History& history, sim::Random random, std::size_t twins)
    : kinds_(kinds), options_(options), history_(history), random_(random), model_(options.model), min_twins_(twins) {
  for (const v1::detail::Subject& kind : kinds_) {
    fields_.emplace_back(kind.object_bytes, kind.has_padding);
  }
}

v1::detail::StateMachineType StateMachineChecker::type_for(std::shared_ptr<ProcessState> host) {
  v1::detail::StateMachineType type = kinds_[host->kind].type;
  type.has_replica_digest = true;
  type.check = [](std::string_view command) { return std::string(number_before(command) == 0 ? "it is wrong" : ""); };
  type.make = [this, host = std::move(host)](const v1::Path& directory) {
    if (++host->state_machines_made > 1) {
      history_.count("sim.machine_replaced");
    }
    const std::size_t instance = ++instances_[host->name];
    const std::string who = host->name + (instance == 1 ? "" : "'s state machine number " + std::to_string(instance));
    return std::make_unique<InstrumentedStateMachine>(*this, host, who, directory);
  };
  return type;
}

void StateMachineChecker::call(ProcessState& host, std::string_view function, std::uint64_t ordinal,
                               const std::function<void()>& body) {
  const auto fail = [&](const std::string& what) {
    history_.fail(kNoFailure, ordinal, std::string(function) + " of " + host.name + " throws: " + what);
  };
  if (history_.has_failed()) {
    return;
  }
  try {
    const RunningFunction running(function);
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
    history_.fail(kInvariant, ordinal, "the invariant does not hold: " + wrong);
  }
  if (model_) {
    given_to_model_.emplace_back(step, command.substr(kNumberBytes));
    if (const std::string expected = model_(step, given_to_model_.back().second); expected != reply) {
      history_.fail(kModel, ordinal,
                    "the state machine replies " + shown(reply) + ", but the model replies " + shown(expected));
    }
  }
  std::erase_if(twins_,
                [&](const Twin& twin) { return kinds_[twin.state_machine->kind()].type.version < step.version; });
  for (const Twin& twin : twins_) {
    twin.state_machine->apply(step, command);
  }
  const bool uses_twins = min_twins_ > 0 && !kind.type.is_on_disk;
  if (uses_twins && !history_.has_failed() && history_.wants_state(ordinal)) {
    add_twin(state_machine, before);
  }
}

/// `before` are the bytes of `original` before its last command.
void StateMachineChecker::add_twin(const InstrumentedStateMachine& original, std::string_view before) {
  const std::string saved = original.saved();
  const std::size_t lifetime = twins_made_ % kLongLivedTwinInterval == 0 ? 2 * kLongLivedTwinInterval : min_twins_;
  twins_.push_back({load_twin(original.kind(), saved), ++twins_made_ + lifetime});
  std::erase_if(twins_, [this](const Twin& twin) { return twin.expires_at == twins_made_; });
  if (!options_.has_unsaved_fields && !original.has_digest() && !history_.has_failed()) {
    FieldCheck& fields = fields_[original.kind()];
    const std::string after = bytes_of(original);
    for (const auto& field :
         {fields.on_applied(before, after), fields.find_rounded(after, bytes_of(*twins_.back().state_machine))}) {
      if (field) {
        history_.fail(kRestorable, original.ordinal(),
                      *field + ". If that is intended, set SimulateOptions::has_unsaved_fields");
      }
    }
  }
  if (kinds_[original.kind()].read) {  // in a twin of its own, because a read might rebuild what load() has left out
    load_twin(original.kind(), saved)->read();
  }
}

std::unique_ptr<InstrumentedStateMachine> StateMachineChecker::make_alone(const std::string& name, std::size_t kind,
                                                                          const v1::Path& directory) {
  const sim::Random source = random_.split("twin");
  const FakeProcessEnv process_env(static_cast<std::uint32_t>(random_.next()), source);
  return std::make_unique<InstrumentedStateMachine>(
      *this, std::make_shared<ProcessState>(ProcessState{name, kind, process_env}), name, directory);
}

std::unique_ptr<InstrumentedStateMachine> StateMachineChecker::load_twin(std::size_t kind, const std::string& saved) {
  auto twin = make_alone("a new state machine", kind, v1::Path());
  if (!history_.has_failed()) {
    const std::string fresh = bytes_of(*twin);
    std::istringstream in(saved);
    twin->load(in);
    fields_[kind].on_loaded(fresh, bytes_of(*twin));
  }
  return twin;
}

void StateMachineChecker::start_over() {
  twins_.clear();
  if (model_) {
    model_ = options_.model;
    given_to_model_.resize(history_.size());
    for (const auto& [step, command] : given_to_model_) {
      model_(step, command);
    }
  }
}

}  // namespace quorate::library::simulated
