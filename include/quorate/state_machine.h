#pragma once
/// A *state machine* is a class that you write to hold the replicated state. No base class is required. Each member has
/// its own instance and applies the same commands in the same order. The state machine's functions are called one at a
/// time, so no locking is needed. If one of them throws, the group stops on that member.
///
/// An **in-memory** state machine implements three functions:
///
///     std::string apply(quorate::Step, std::string_view command);  // updates the state and returns the reply
///     void save(std::ostream&) const;                              // writes the entire state
///     void load(std::istream&);                                    // reads the state into a new object
///
/// Commands are blocked while `save` runs. To avoid this, a large state machine can implement `freeze` instead.
/// `freeze` returns a function that writes a point-in-time snapshot on another thread while commands continue to be
/// applied:
///
///     std::function<void(std::ostream&)> freeze() const;
///
/// An **on-disk** state machine stores its files in the directory passed to its constructor and implements four
/// functions:
///
///     explicit StateMachine(const quorate::Path& directory);       // loads the state as of the last commit
///     std::string apply(quorate::Step, std::string_view command);
///     void commit(std::uint64_t index);                            // atomically persists the state and `index`
///     std::uint64_t committed();                                   // returns the last commit's index, or 0 if none
///     quorate::FrozenView freeze();                                // pins the files; called right after a commit
///
/// Snapshots and backups are streamed from the frozen view while commands continue. A small state machine can implement
/// `copy_to` instead, which blocks commands and needs the disk space for a second copy. If either function throws, only
/// that snapshot or backup fails.
///
///     void copy_to(const quorate::Path& empty_directory);          // copies the files; called right after a commit
///
/// The following are optional for both kinds. `check` runs on the submitting thread, so it may be called concurrently.
///
///     static std::string check(std::string_view command);  // a non-empty result rejects the command up front
///     static constexpr std::uint32_t version = 2;          // starts at 1 (the default); see Step::version
///     std::string digest() const;                          // returns the state in canonical form, for `simulate`
///     static constexpr bool own_thread = true;             // a thread outside the pool; the default if on disk
///     std::uint64_t replica_digest() const;                // a hash of the state, which running members compare
///     static constexpr bool concurrent_reads = true;       // reads run on other threads, beside all functions
///
/// Commands are blocked while `replica_digest` runs, so a large state machine should update its hash in `apply`. Equal
/// states must have equal hashes, also after `load`: a member whose hash differs from a majority's stops. Increase
/// `version` when you change the hash function.
///
/// With `concurrent_reads`, the state machine synchronizes its reads itself. A read must see each command entirely or
/// not at all, and every command whose `apply` has returned. If the state machine is on disk, a read need only see the
/// last `commit`: the library commits before the read if necessary.

#include <chrono>
#include <cstddef>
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
#include <vector>

#include "quorate/result.h"

namespace quorate::v1 {

/// A file or directory path.
using Path = std::filesystem::path;

/// Command metadata that is identical on all members. Use it instead of clocks and random number generators.
/// A restore or a recovery that loses commands also takes `index` and `time` back.
struct Step {
  /// Identifies the command within its group. Indexes are positive and strictly increasing, but may have gaps.
  std::uint64_t index = 0;
  /// The time when the command was logged, by the clocks of a majority. It never goes backward.
  std::chrono::system_clock::time_point time{};
  /// 64 random bits, generated for each command. Do not use them as a secret.
  std::uint64_t random = 0;
  /// The version whose behavior your state machine must follow for this command. It increases once all members of the
  /// cluster have opened the group with a newer version, unless Options::max_version holds it. It never decreases.
  std::uint32_t version = 1;
};

/// One file of a FrozenView.
struct FrozenFile {
  Path path;                ///< Inside the state machine's directory: relative to it, or beginning with it.
  std::uint64_t bytes = 0;  ///< The size of the file in the view. Your file may grow beyond it.
  /// Fills `into` with `size` bytes from `offset` on, or throws. It runs on another thread, beside the state machine's
  /// functions, but not beside another call for this view. If it is empty, the library opens the file and reads it.
  std::function<void(std::uint64_t offset, char* into, std::size_t size)> read{};
};

/// The files of an on-disk state machine as of one commit. Their bytes must not change until the view is released,
/// although later commands are applied and committed. Several views may exist at once.
struct FrozenView {
  std::vector<FrozenFile> files{};  ///< A state machine that is constructed on these files has the frozen state.
  /// Called once, like the state machine's functions and before its destructor. If it throws, the group stops on
  /// this member. May be empty.
  std::function<void()> release{};
};

namespace detail {

// A type-erased state machine. Exceptions from the state machine propagate to the caller.
class AnyStateMachine {
 public:
  virtual ~AnyStateMachine() = default;
  [[nodiscard]] virtual const void* object() const = 0;
  virtual std::string apply(const Step& step, std::string_view command) = 0;
  virtual std::optional<std::string> digest() = 0;
  virtual std::uint64_t replica_digest() = 0;
  // In-memory state machines. freeze() returns an empty function if the state machine only implements save().
  virtual void save(std::ostream& out) = 0;
  virtual std::function<void(std::ostream&)> freeze() = 0;
  virtual void load(std::istream& in) = 0;
  // On-disk state machines.
  virtual void commit(std::uint64_t index) = 0;
  virtual std::uint64_t committed() = 0;
  virtual void copy_to(const Path& directory) = 0;
  virtual FrozenView freeze_files() = 0;  // in place of copy_to(), if StateMachineType::has_frozen_views
};

// Describes a state machine class.
struct StateMachineType {
  bool is_on_disk = false;
  std::uint32_t version = 1;
  std::function<std::unique_ptr<AnyStateMachine>(const Path& directory)> make;  // directory is unused if in memory
  std::string (*check)(std::string_view command) = nullptr;                     // may run on any thread
  bool has_own_thread = false;
  bool has_replica_digest = false;
  std::uint32_t max_version = 0;  // see Options::max_version
  bool has_frozen_views = false;
  bool has_concurrent_reads = false;

  // The highest Step::version to which this member agrees.
  [[nodiscard]] std::uint32_t allowed_version() const {
    return max_version != 0 && max_version < version ? max_version : version;
  }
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
using ReplicaDigest = decltype(std::declval<M&>().replica_digest());
template <class M>
using DeclaredVersion = std::integral_constant<std::uint32_t, M::version>;
template <class M>
using DeclaredOwnThread = std::bool_constant<M::own_thread>;
template <class M>
using DeclaredConcurrentReads = std::bool_constant<M::concurrent_reads>;
template <class M>
using FreezeFiles = std::enable_if_t<std::is_same_v<Freeze<M>, FrozenView>>;

template <class M>
inline constexpr bool is_on_disk = has<CopyTo, M> || has<FreezeFiles, M> || (has<Commit, M> && !has<Load, M>);

template <class M>
class Erased final : public AnyStateMachine {
  static constexpr bool kOnDisk = is_on_disk<M>;
  static_assert(has<Apply, M>, "a state machine needs: std::string apply(quorate::Step, std::string_view command)");
  static_assert(kOnDisk || has<Save, M> || has<Freeze, M>,
                "an in-memory state machine needs: void save(std::ostream&) const");
  static_assert(kOnDisk || has<Load, M>, "an in-memory state machine needs: void load(std::istream&)");
  static_assert(!kOnDisk || has<Commit, M>, "an on-disk state machine needs: void commit(std::uint64_t index)");
  static_assert(!kOnDisk || has<Committed, M>, "an on-disk state machine needs: std::uint64_t committed()");
  static_assert(!kOnDisk || has<FreezeFiles, M> || has<CopyTo, M>,
                "an on-disk state machine needs: quorate::FrozenView freeze(), or void copy_to(const quorate::Path&)");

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
  std::uint64_t replica_digest() override {
    if constexpr (has<ReplicaDigest, M>) return state_machine_.replica_digest();
    return 0;
  }
  void save([[maybe_unused]] std::ostream& out) override {
    if constexpr (!kOnDisk && has<Freeze, M>) {
      state_machine_.freeze()(out);
    } else if constexpr (has<Save, M>) {
      state_machine_.save(out);
    }
  }
  std::function<void(std::ostream&)> freeze() override {
    if constexpr (!kOnDisk && has<Freeze, M>) return state_machine_.freeze();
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
    if constexpr (has<CopyTo, M>) state_machine_.copy_to(directory);
  }
  FrozenView freeze_files() override {
    if constexpr (has<FreezeFiles, M>) return state_machine_.freeze();
    return {};
  }

 private:
  M state_machine_;
};

// The constructor of M receives copies of `arguments`, preceded by the directory if M is an on-disk state machine.
template <class M, class... Arguments>
StateMachineType state_machine_type(Arguments... arguments) {
  StateMachineType type;
  type.is_on_disk = is_on_disk<M>;
  type.has_replica_digest = has<ReplicaDigest, M>;
  type.has_frozen_views = has<FreezeFiles, M>;
  if constexpr (has<DeclaredConcurrentReads, M>) type.has_concurrent_reads = M::concurrent_reads;
  if constexpr (has<DeclaredVersion, M>) {
    static_assert(M::version >= 1, "the version of a state machine must be at least 1");
    type.version = M::version;
  }
  if constexpr (has<DeclaredOwnThread, M>) {
    type.has_own_thread = M::own_thread;
  } else {
    type.has_own_thread = is_on_disk<M>;  // a database may tie its open transaction to one thread, as LMDB does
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
