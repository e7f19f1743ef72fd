#pragma once
// The user's state machine as the simulator runs it. It reports each command and state to the history, and runs the
// user's functions in the fake environment of its process. Their exceptions are violations.
//
// A saved state begins with the ordinal, the number of commands applied so far. An on-disk state machine derives its
// ordinal from the index of its last commit. Owned by the library's service, or by the checker if it is a twin: an
// extra instance that loads a replica's saved state for comparison.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "library/sim/fake_process_env.h"
#include "quorate/state_machine.h"

namespace quorate::library::simulated {

class StateMachineChecker;

/// The text of an exception that the simulator throws in place of the state machine.
inline constexpr std::string_view kSimulatedException = "a simulated exception";

/// The state that the state machines of one process share.
struct ProcessState {
  std::string name;
  std::size_t kind = 0;  ///< the index of its state machine class
  FakeProcessEnv process_env;
  /// Called before `apply`, `save` and `commit`. If it returns true, that call throws a simulated exception. May be
  /// empty.
  std::function<bool()> throws{};
  /// Called after `copy_to` has filled its directory, and with an empty path for `freeze` and for the first read
  /// of a frozen file. If it returns true, that call throws a simulated exception. May be empty.
  std::function<bool(const v1::Path& copy)> fails_copy{};
  std::uint32_t state_machines_made = 0;
};

class InstrumentedStateMachine final : public v1::detail::AnyStateMachine {
 public:
  /// `who` names it in messages.
  InstrumentedStateMachine(StateMachineChecker& checker, std::shared_ptr<ProcessState> host, std::string who,
                           const v1::Path& directory);

  /// Returns this wrapper, so query functions receive it instead of the user's state machine.
  [[nodiscard]] const void* object() const override { return this; }
  std::string apply(const v1::Step& step, std::string_view command) override;
  std::optional<std::string> digest() override { return std::nullopt; }
  std::uint64_t replica_digest() override;
  void save(std::ostream& out) override;
  std::function<void(std::ostream&)> freeze() override;
  void load(std::istream& in) override;
  void commit(std::uint64_t index) override;
  std::uint64_t committed() override;
  void copy_to(const v1::Path& directory) override;
  v1::FrozenView freeze_files() override;

  [[nodiscard]] std::uint64_t ordinal() const { return ordinal_; }
  /// The number of commands that a read sees now.
  [[nodiscard]] std::uint64_t visible_ordinal() const;
  [[nodiscard]] std::size_t kind() const { return host_->kind; }
  [[nodiscard]] const void* users_object() const { return state_machine_->object(); }
  /// Reports the state to the history, if the state machine exposes it.
  void compare_state() const;
  /// Runs the user's read, if there is one. Reports its result to the history, and checks that the state is unchanged.
  void read() const;
  /// The bytes that save() writes.
  [[nodiscard]] std::string saved() const;
  /// True if the user's state machine provides digest(). Valid only after compare_state().
  [[nodiscard]] bool has_digest() const { return has_digest_; }

 private:
  void maybe_throw() const;
  [[nodiscard]] std::uint64_t users_digest() const;
  /// The digest, or else the saved bytes. Nullopt for an on-disk state machine without digest().
  [[nodiscard]] std::optional<std::string> state() const;

  StateMachineChecker& checker_;
  const std::shared_ptr<ProcessState> host_;
  std::string who_;
  std::unique_ptr<v1::detail::AnyStateMachine> state_machine_;  ///< null only after a violation
  std::uint64_t ordinal_ = 0;
  std::uint64_t committed_ordinal_ = 0;
  mutable bool has_digest_ = false;
};

}  // namespace quorate::library::simulated
