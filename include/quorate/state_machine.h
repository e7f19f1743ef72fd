#pragma once
/// A *state machine* is your class that holds the replicated state. It needs no base class. Every member has one
/// instance of it, and applies the same commands in the same order. Its functions run one at a time, so it needs no
/// locks. An exception from one of them stops the group on that member.
///
/// An **in-memory** state machine has three functions:
///
///     std::string apply(quorate::Step, std::string_view command);  // changes the state, and returns the reply
///     void save(std::ostream&) const;                              // writes the whole state
///     void load(std::istream&);                                    // reads it into a new object
///
/// `save` blocks commands while it runs. A large state machine can implement `freeze` instead. It returns a function
/// that writes a point-in-time snapshot on another thread, while commands continue:
///
///     std::function<void(std::ostream&)> freeze() const;
///
/// An **on-disk** state machine keeps its files in the directory passed to its constructor, and has four functions:
///
///     explicit StateMachine(const quorate::Path& directory);       // opens the state of the last commit
///     std::string apply(quorate::Step, std::string_view command);
///     void commit(std::uint64_t index);                            // makes the state and `index` durable, atomically
///     std::uint64_t committed();                                   // the index of the last commit; 0: none
///     void copy_to(const quorate::Path& empty_directory);          // copies the files, directly after a commit
///
/// Both kinds may also have the following. `check` runs on the thread that submits, so several may run at once.
///
///     static std::string check(std::string_view command);  // not empty: refuses the command before it is logged
///     static constexpr std::uint32_t version = 2;          // from 1, which is the default; see Step::version
///     std::string digest() const;                          // the state in a canonical form, for `simulate`

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <istream>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "quorate/result.h"

namespace quorate::v1 {

/// The path of a file or a directory.
using Path = std::filesystem::path;

/// The metadata of a command, which is the same on all members. Use it instead of clocks and random numbers.
struct Step {
  /// Identifies the command in its group. It is above 0, increases with each command, and may have gaps.
  std::uint64_t index = 0;
  /// The leader's wall clock when it logged the command. It never decreases.
  std::chrono::system_clock::time_point time{};
  /// 64 random bits, new for each command. They are not secret.
  std::uint64_t random = 0;
  /// Behave as this version of your state machine. It increases when all members run a higher version, and never
  /// decreases.
  std::uint32_t version = 1;
};

namespace detail {

// A type-erased state machine. Each function may throw what the state machine throws.
class AnyStateMachine {
 public:
  virtual ~AnyStateMachine() = default;
  [[nodiscard]] virtual const void* object() const = 0;
  virtual std::string apply(const Step& step, std::string_view command) = 0;
  virtual std::optional<std::string> digest() = 0;
  // In memory. freeze() returns an empty function if the state machine has only save().
  virtual void save(std::ostream& out) = 0;
  virtual std::function<void(std::ostream&)> freeze() = 0;
  virtual void load(std::istream& in) = 0;
  // On disk.
  virtual void commit(std::uint64_t index) = 0;
  virtual std::uint64_t committed() = 0;
  virtual void copy_to(const Path& directory) = 0;
};

// Describes a state machine class.
struct StateMachineType {
  bool is_on_disk = false;
  std::uint32_t version = 1;
  std::function<std::unique_ptr<AnyStateMachine>(const Path& directory)> make;  // in memory: ignores the directory
  std::string (*check)(std::string_view command) = nullptr;                     // may run on any thread
};

// True if the expression Use<M> is valid.
template <template <class> class Use, class M, class = void>
inline constexpr bool has = false;
template <template <class> class Use, class M>
inline constexpr bool has<Use, M, std::void_t<Use<M>>> = true;

template <class M>
using Apply = decltype(std::string(std::declval<M&>().apply(Step(), std::string_view())));
template <class M>
using Save = decltype(std::declval<M&>().save(std::declval<std::ostream&>()));
template <class M>
using Freeze = decltype(std::declval<M&>().freeze());
template <class M>
using Load = decltype(std::declval<M&>().load(std::declval<std::istream&>()));
template <class M>
using Commit = decltype(std::declval<M&>().commit(std::uint64_t()));
template <class M>
using Committed = decltype(std::declval<M&>().committed());
template <class M>
using CopyTo = decltype(std::declval<M&>().copy_to(std::declval<const Path&>()));
template <class M>
using Check = decltype(std::declval<M&>().check(std::string_view()));
template <class M>
using Digest = decltype(std::declval<M&>().digest());
template <class M>
using DeclaredVersion = std::integral_constant<std::uint32_t, M::version>;

template <class M>
inline constexpr bool is_on_disk = has<CopyTo, M> || (has<Commit, M> && !has<Load, M>);

template <class M>
class Erased final : public AnyStateMachine {
  static constexpr bool kOnDisk = is_on_disk<M>;
  static_assert(has<Apply, M>, "a state machine needs: std::string apply(quorate::Step, std::string_view command)");
  static_assert(kOnDisk || has<Save, M> || has<Freeze, M>,
                "an in-memory state machine needs: void save(std::ostream&) const");
  static_assert(kOnDisk || has<Load, M>, "an in-memory state machine needs: void load(std::istream&)");
  static_assert(!kOnDisk || has<Commit, M>, "an on-disk state machine needs: void commit(std::uint64_t index)");
  static_assert(!kOnDisk || has<Committed, M>, "an on-disk state machine needs: std::uint64_t committed()");
  static_assert(!kOnDisk || has<CopyTo, M>,
                "an on-disk state machine needs: void copy_to(const quorate::Path& directory)");

 public:
  template <class... Arguments>
  explicit Erased(std::in_place_t, const Arguments&... arguments) : state_machine_(arguments...) {}

  [[nodiscard]] const void* object() const override { return std::addressof(state_machine_); }
  std::string apply(const Step& step, std::string_view command) override {
    return std::string(state_machine_.apply(step, command));
  }
  std::optional<std::string> digest() override {
    if constexpr (has<Digest, M>) return state_machine_.digest();
    return std::nullopt;
  }
  void save([[maybe_unused]] std::ostream& out) override {
    if constexpr (has<Freeze, M>) {
      state_machine_.freeze()(out);
    } else if constexpr (has<Save, M>) {
      state_machine_.save(out);
    }
  }
  std::function<void(std::ostream&)> freeze() override {
    if constexpr (has<Freeze, M>) return state_machine_.freeze();
    return nullptr;
  }
  void load([[maybe_unused]] std::istream& in) override {
    if constexpr (has<Load, M>) state_machine_.load(in);
  }
  void commit([[maybe_unused]] std::uint64_t index) override {
    if constexpr (kOnDisk) state_machine_.commit(index);
  }
  std::uint64_t committed() override {
    if constexpr (kOnDisk) return state_machine_.committed();
    return 0;
  }
  void copy_to([[maybe_unused]] const Path& directory) override {
    if constexpr (kOnDisk) state_machine_.copy_to(directory);
  }

 private:
  M state_machine_;
};

// The constructor of M receives copies of `arguments`, preceded by the directory if M is on disk.
template <class M, class... Arguments>
StateMachineType state_machine_type(Arguments... arguments) {
  StateMachineType type;
  type.is_on_disk = is_on_disk<M>;
  if constexpr (has<DeclaredVersion, M>) {
    static_assert(M::version >= 1, "the version of a state machine must be at least 1");
    type.version = M::version;
  }
  if constexpr (has<Check, M>) {
    type.check = [](std::string_view command) { return std::string(M::check(command)); };
  }
  type.make = [arguments...]([[maybe_unused]] const Path& directory) -> std::unique_ptr<AnyStateMachine> {
    if constexpr (is_on_disk<M>) {
      return std::make_unique<Erased<M>>(std::in_place, directory, arguments...);
    } else {
      return std::make_unique<Erased<M>>(std::in_place, arguments...);
    }
  };
  return type;
}

}  // namespace detail
}  // namespace quorate::v1
