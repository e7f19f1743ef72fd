#pragma once
// A state machine that consists of C functions. The failure of a function becomes an exception only after the function
// has returned, so no exception passes through C frames. The library catches it as it does for a C++ state machine.

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "quorate/c.h"
#include "quorate/state_machine.h"

namespace quorate::library::c {

class StateMachine final : public v1::detail::AnyStateMachine {
 public:
  /// Refuses a set of functions that is neither an in-memory nor an on-disk state machine.
  static v1::Result<void> validate(const quorate_state_machine& functions);
  /// The library's `check` has no context, but runs within Group::submit. Call this before it, on the same thread.
  static void prepare_check(const quorate_state_machine& functions);

  StateMachine(const quorate_state_machine& functions, const v1::Path& directory);

  [[nodiscard]] std::string query(std::string_view query) const;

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

 private:
  const quorate_state_machine functions_;
  std::shared_ptr<void> state_;
};

}  // namespace quorate::library::c

namespace quorate::v1::detail {

/// Node::group derives the kind and the version from a class. In C they are known only at run time.
template <>
StateMachineType state_machine_type<library::c::StateMachine>(quorate_state_machine functions);

}  // namespace quorate::v1::detail
