#pragma once
// Passes calls from any thread to a node's loop. All queued calls are delivered in one batch, with at most one wake-up.
//
// Invariants:
//   1. Each call runs exactly once: on the loop, or with an error on the calling thread.
//   2. The queued calls use at most kMaxBytes, except that a single call is always accepted.
//   3. The loop itself enqueues without a system call, but a chain of callbacks cannot prolong its iteration forever.
// Shared by the node and its handles, so it may outlive the loop.

#include <cstddef>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "env/posix/loop.h"
#include "library/runtime/executor.h"
#include "library/service/member/member.h"

namespace quorate::library {

class Inbox final : public NodeExecutor {
 public:
  static constexpr std::size_t kMaxBytes = 32U << 20;
  static constexpr std::size_t kBytesOfACall = 256;  ///< overhead of a call, excluding its command

  Inbox(posix::EventLoop& loop, std::shared_ptr<const CallbackRules> rules)
      : NodeExecutor(std::move(rules)), loop_(loop), task_runner_(loop.shared_task_runner()) {}

  // ---- on any thread

  /// Enqueues a call to a group; see MemberGroups::with_group(). `bytes` is the size of the call's command.
  void call_group(v1::GroupNumber group, std::size_t bytes, Timeout timeout, Done<GroupService*> call);
  /// Enqueues a call to the local Member object, which enforces its own limits. The call does not count toward
  /// kMaxBytes, so that status() works under any load.
  void call_member(Done<Member*> call);
  /// Enqueues `job` for the loop. After close() it returns false and leaves `job` unchanged.
  bool add(Job&& job) override;

  /// Runs `function(const Member&)` on the loop and waits for its result. Returns nullopt after close().
  template <class Function>
  [[nodiscard]] auto run_query(Function function) {
    using Value = std::optional<std::invoke_result_t<Function&, const Member&>>;
    if (is_current()) {
      return member_ == nullptr ? Value() : Value(function(*member_));
    }
    std::promise<Value> promise;
    std::future<Value> future = promise.get_future();
    call_member([&function, promise = std::move(promise)](v1::Result<Member*> member) mutable {
      promise.set_value(member ? Value(function(**member)) : Value());
    });
    return future.get();
  }
  /// The node's final status, as passed to close().
  [[nodiscard]] v1::NodeStatus last_status() const;

  // ---- on the loop

  void open(Member& member) { member_ = &member; }
  void begin_iteration() { batches_in_iteration_ = 0; }
  /// `last` is the node's final status. All later calls fail with the error in `last.stopped`, which must be set.
  void close(v1::NodeStatus last);

 private:
  struct GroupCall {
    v1::GroupNumber group = 0;
    std::size_t bytes = 0;
    Timeout timeout;
    Done<GroupService*> call;
  };
  struct Batch {
    std::vector<Job> jobs;
    std::vector<Done<Member*>> member_calls;
    std::vector<GroupCall> group_calls;
  };

  /// Schedules run_batch() on the loop, unless it is already scheduled. Releases `lock`.
  void schedule(std::unique_lock<std::mutex>& lock);
  void run_batch(std::uint64_t);

  posix::EventLoop& loop_;  ///< used only on the loop, until close()
  const std::shared_ptr<posix::TaskRunner> task_runner_;
  Member* member_ = nullptr;
  unsigned batches_in_iteration_ = 0;
  Batch running_;  ///< empty between batches; kept to reuse its allocations

  mutable std::mutex mutex_;  ///< guards the members below
  Batch waiting_;
  std::size_t waiting_bytes_ = 0;
  bool is_scheduled_ = false;
  v1::NodeStatus last_;  ///< the node's last known status; never changes once `stopped` is set
};

}  // namespace quorate::library
