#pragma once
// A handle to a replicated state machine. Calls are asynchronous and can be made on any member, from any thread.

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "quorate/pending.h"
#include "quorate/result.h"
#include "quorate/state_machine.h"
#include "quorate/status.h"

namespace quorate::v1 {

/// Identifies a command within a session, so that the command is applied only once even if it is retried, on the same
/// member or a different one.
struct Once {
  /// The session ID returned by Group::open_session.
  std::uint64_t session = 0;
  /// The command's sequence number, which you assign starting at 1. A session retains the replies for the highest
  /// sequence number it has seen and the 63 numbers before it.
  std::uint64_t number = 0;
};

namespace detail {

// See Group::read, Group::read_local and Group::read_stale.
enum class ReadKind { linearizable, local, stale };

// A read. The library calls run() or fail() once, on any of its threads. If run() throws, it then calls fail().
class Query {
 public:
  virtual ~Query() = default;
  virtual void run(const void* state_machine) = 0;
  virtual void fail(Error error) = 0;
};

template <class M, class Function>
class QueryOf final : public Query {
 public:
  using Value = std::decay_t<std::invoke_result_t<Function&, const M&>>;
  static_assert(!std::is_void_v<Value>, "the function of a read must return a value");

  QueryOf(Function function, std::shared_ptr<Promise<Value>> promise)
      : function_(std::move(function)), promise_(std::move(promise)) {}
  void run(const void* state_machine) override {
    promise_->set(std::invoke(function_, *static_cast<const M*>(state_machine)));
  }
  void fail(Error error) override { promise_->set(std::move(error)); }

 private:
  Function function_;
  std::shared_ptr<Promise<Value>> promise_;
};

// A type-erased group.
class AnyGroup {
 public:
  virtual ~AnyGroup() = default;
  [[nodiscard]] virtual std::shared_ptr<Executor> executor() const = 0;
  [[nodiscard]] virtual std::shared_ptr<AnyGroup> with_timeout(std::chrono::milliseconds timeout) const = 0;
  virtual Pending<std::string> submit(std::string command, std::optional<Once> once) = 0;
  virtual void read(std::unique_ptr<Query> query, ReadKind kind) = 0;
  virtual Pending<std::uint64_t> open_session() = 0;
  virtual Pending<void> close_session(std::uint64_t session) = 0;
  virtual Pending<void> transfer_leadership(std::string member) = 0;
  virtual Pending<std::uint64_t> backup(Path file) = 0;
  virtual Pending<std::uint64_t> save() = 0;
  [[nodiscard]] virtual GroupStatus status() const = 0;
};

}  // namespace detail

/// A handle to a replicated state machine of class `M`. Copies are cheap and refer to the same group. All functions are
/// thread-safe and can be called on any member. After the node is closed, calls fail with `stopped`.
template <class M>
class Group {
 public:
  explicit Group(std::shared_ptr<detail::AnyGroup> group) : group_(std::move(group)) {}

  /// Returns a handle to the same group whose calls have this timeout, instead of Options::timeout. It may be shorter
  /// or longer, and is limited to the range from 1 ms to a day. Only commands with equal timeouts share a log entry.
  [[nodiscard]] Group with_timeout(std::chrono::milliseconds timeout) const {
    return Group(group_->with_timeout(timeout));
  }

  /// Applies `command` on all members. The result is the state machine's reply, which is available once the command is
  /// durably stored on a majority and applied on this member. Concurrent commands may be applied in any order.
  /// Errors: `not_done`, `unknown`, `refused`, `stopped`.
  Pending<std::string> submit(std::string command) const { return group_->submit(std::move(command), std::nullopt); }

  /// Like `submit` above, but with exactly-once semantics. A retry returns the original reply, even on a different
  /// member or after a restart. Can also fail with `session_expired`.
  /// Commands that one thread submits through one session on one member are applied in that order, even if the leader
  /// changes. After `not_done`, `unknown` or `stopped`, the higher numbers of the session fail too, until the failed
  /// number has been applied. So retry it, on any member, or open a new session.
  Pending<std::string> submit(std::string command, Once once) const { return group_->submit(std::move(command), once); }

  /// Performs a linearizable read: `function(const M&)` sees every command that completed on any member before this
  /// call. The function runs between two commands, or beside them if `M` has `concurrent_reads`. Its return value
  /// becomes the result. It must not return a reference into the state machine.
  /// Errors: `not_done`, `stopped`, or `refused` if the function throws.
  template <class Function>
  [[nodiscard]] auto read(Function function) const {
    return run_query(std::move(function), detail::ReadKind::linearizable);
  }

  /// Like `read`, but reads this member's state without any messages, so it may miss recent commands. It never goes
  /// back: it sees everything that an earlier call on this member saw, even before a restart. For that, the member must
  /// catch up with a majority once after each start. Until then the call waits, and fails with `not_done` on timeout.
  /// It also waits while this member is more than about 3 s behind a working majority, for example with a full disk.
  template <class Function>
  [[nodiscard]] auto read_local(Function function) const {
    return run_query(std::move(function), detail::ReadKind::local);
  }

  /// Like `read_local`, but never waits for the member to catch up. After a start it may see a much older state
  /// than an earlier call: that of the last snapshot, or the empty state. It still needs a majority of the cluster
  /// once if the group is placed, or if its members were changing when this member stopped.
  template <class Function>
  [[nodiscard]] auto read_stale(Function function) const {
    return run_query(std::move(function), detail::ReadKind::stale);
  }

  /// Opens a session and returns its ID for use in Once::session. The session is valid on all members. See
  /// Options::session_timeout.
  [[nodiscard]] Pending<std::uint64_t> open_session() const { return group_->open_session(); }

  /// Closes a session and discards its stored replies. The call succeeds even if the session has already ended.
  Pending<void> close_session(std::uint64_t session) const { return group_->close_session(session); }

  /// Transfers leadership to the named member. Completes once that member has become the leader. Fails with `refused`
  /// if the member is not a voter.
  Pending<void> transfer_leadership(std::string member) const { return group_->transfer_leadership(std::move(member)); }

  /// Writes the state, including sessions, to a new file for use with Node::restore. The backup includes every command
  /// that completed before this call. The result is the Step::index of the last command in the backup. Fails with `io`
  /// if the state cannot be copied, or the file cannot be written. The group keeps serving.
  Pending<std::uint64_t> backup(Path file) const { return group_->backup(std::move(file)); }

  /// Takes a snapshot on this member now, so that it can discard its log and restart faster. An on-disk state machine
  /// commits. The call succeeds once the snapshot is durable, so the next start begins there or later. The result is
  /// the Step::index of the last command in the snapshot. The call never times out.
  Pending<std::uint64_t> save() const { return group_->save(); }

  /// Returns this member's current view of the group. Never blocks on the state machine or on other members.
  [[nodiscard]] GroupStatus status() const { return group_->status(); }

 private:
  template <class Function>
  auto run_query(Function function, detail::ReadKind kind) const {
    using Query = detail::QueryOf<M, Function>;
    auto promise = std::make_shared<detail::Promise<typename Query::Value>>(group_->executor());
    group_->read(std::make_unique<Query>(std::move(function), promise), kind);
    return Pending<typename Query::Value>(std::move(promise));
  }

  std::shared_ptr<detail::AnyGroup> group_;
};

}  // namespace quorate::v1
