#pragma once
// One replicated machine. Every call works on any member and from any thread, and returns at once.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "quorate/state_machine.h"
#include "quorate/pending.h"
#include "quorate/result.h"
#include "quorate/status.h"

namespace quorate::v1 {

/// Names one command of a session, so that it is applied only once, however often and wherever it is submitted.
struct Once {
  /// From Group::open_session.
  std::uint64_t session = 0;
  /// You number the commands of a session, from 1. It remembers the replies for the highest number and the 63 below.
  std::uint64_t number = 0;
};

namespace detail {

// A read. On the machine's thread, the library calls run() or fail(), once. If run() throws, it calls fail() after it.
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
  void run(const void* state_machine) override { promise_->set(std::invoke(function_, *static_cast<const M*>(state_machine))); }
  void fail(Error error) override { promise_->set(std::move(error)); }

 private:
  Function function_;
  std::shared_ptr<Promise<Value>> promise_;
};

// A group without the type of its machine.
class AnyGroup {
 public:
  virtual ~AnyGroup() = default;
  [[nodiscard]] virtual std::shared_ptr<Executor> executor() const = 0;
  virtual Pending<std::string> submit(std::string command, std::optional<Once> once) = 0;
  virtual void read(std::unique_ptr<Query> query, bool is_linearizable) = 0;
  virtual Pending<std::uint64_t> open_session() = 0;
  virtual Pending<void> close_session(std::uint64_t session) = 0;
  virtual Pending<void> transfer_leadership(std::string member) = 0;
  virtual Pending<std::uint64_t> backup(Path file) = 0;
  [[nodiscard]] virtual GroupStatus status() const = 0;
};

}  // namespace detail

/// A handle of one replicated machine of class `M`. Copies are cheap, and share the group. All functions may be called
/// from any thread, on any member. After the node has closed, they fail with `stopped`.
template <class M>
class Group {
 public:
  explicit Group(std::shared_ptr<detail::AnyGroup> group) : group_(std::move(group)) {}

  /// Applies `command` on all members. The result is the machine's reply. It comes when the command is durable on a
  /// majority and applied on this member. Commands that are in flight together may be applied in any order.
  /// Errors: `not_done`, `unknown`, `refused`, `stopped`.
  Pending<std::string> submit(std::string command) const { return group_->submit(std::move(command), std::nullopt); }

  /// The same, but exactly once. A repetition, on any member and also after restarts, gets the first reply.
  /// A further error: `session_expired`.
  Pending<std::string> submit(std::string command, Once once) const { return group_->submit(std::move(command), once); }

  /// A linearizable read: `function(const M&)` sees every command that was answered before this call, on any member.
  /// It runs on the machine's thread, and the result is what it returns. It must not return a reference into the
  /// machine. Errors: `not_done`, `stopped`, and `refused` if the function throws.
  template <class Function>
  [[nodiscard]] auto read(Function function) const {
    return run_query(std::move(function), true);
  }

  /// Like `read`, but asks no other member. So it also works without a majority, and the state may be old.
  template <class Function>
  [[nodiscard]] auto read_local(Function function) const {
    return run_query(std::move(function), false);
  }

  /// Opens a session, and gives its id for Once::session. It is valid on all members. See Options::session_timeout.
  [[nodiscard]] Pending<std::uint64_t> open_session() const { return group_->open_session(); }

  /// Ends a session now, and frees its replies. It succeeds also if the session has ended before.
  Pending<void> close_session(std::uint64_t session) const { return group_->close_session(session); }

  /// Makes the member with this name the leader. The result comes when it leads. `refused`: it is not a voter.
  Pending<void> transfer_leadership(std::string member) const { return group_->transfer_leadership(std::move(member)); }

  /// Writes the state, with its sessions, into a new file for Node::restore. The state has every command that was
  /// answered before this call. The result is the Step::index of its last command. `io`: the file cannot be written.
  Pending<std::uint64_t> backup(Path file) const { return group_->backup(std::move(file)); }

  /// This member's present view. It waits neither for the machine nor for another member.
  [[nodiscard]] GroupStatus status() const { return group_->status(); }

 private:
  template <class Function>
  auto run_query(Function function, bool is_linearizable) const {
    using Query = detail::QueryOf<M, Function>;
    auto promise = std::make_shared<detail::Promise<typename Query::Value>>(group_->executor());
    group_->read(std::make_unique<Query>(std::move(function), promise), is_linearizable);
    return Pending<typename Query::Value>(std::move(promise));
  }

  std::shared_ptr<detail::AnyGroup> group_;
};

}  // namespace quorate::v1
