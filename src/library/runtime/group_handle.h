#pragma once
// The object behind a v1::Group. It passes each call to the loop, and may outlive its node.
// Thread-safe.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "library/runtime/inbox.h"
#include "library/service/session_order.h"
#include "quorate/group.h"

namespace quorate::library {

/// A completion callback that gives its result to `promise`.
template <class T>
[[nodiscard]] Done<T> done_of(std::shared_ptr<v1::detail::Promise<T>> promise) {
  return [promise = std::move(promise)](v1::Result<T> result) { promise->set(std::move(result)); };
}

/// Starts a call on the member. `begin(Member&, Done<T>)` runs on the loop, and the user's callback on `executor`.
template <class T = void, class Begin>
[[nodiscard]] v1::Pending<T> begin_on_member(Inbox& inbox, std::shared_ptr<v1::detail::Executor> executor,
                                             Begin begin) {
  auto promise = std::make_shared<v1::detail::Promise<T>>(std::move(executor));
  inbox.call_member([done = done_of(promise), begin = std::move(begin)](v1::Result<Member*> member) mutable {
    member ? begin(**member, std::move(done)) : done(member.error());
  });
  return v1::Pending<T>(std::move(promise));
}

class GroupHandle final : public v1::detail::AnyGroup {
 public:
  /// The state machine's `check`; may be null. It runs on the caller's thread, so that a slow one does not delay the
  /// loop.
  using Check = std::string (*)(std::string_view command);

  GroupHandle(v1::GroupNumber number, Check check, std::size_t max_command_bytes, std::shared_ptr<Inbox> inbox,
              std::shared_ptr<v1::detail::Executor> executor)
      : number_(number),
        check_(check),
        max_command_bytes_(max_command_bytes),
        inbox_(std::move(inbox)),
        executor_(std::move(executor)) {}

  [[nodiscard]] std::shared_ptr<v1::detail::Executor> executor() const override { return executor_; }
  [[nodiscard]] std::shared_ptr<AnyGroup> with_timeout(std::chrono::milliseconds timeout) const override;
  v1::Pending<std::string> submit(std::string command, std::optional<v1::Once> once) override;
  void read(std::unique_ptr<v1::detail::Query> query, ReadKind kind) override;
  v1::Pending<std::uint64_t> open_session() override;
  v1::Pending<void> close_session(std::uint64_t session) override;
  v1::Pending<void> transfer_leadership(std::string member) override;
  v1::Pending<std::uint64_t> backup(v1::Path file) override;
  v1::Pending<std::uint64_t> save() override;
  [[nodiscard]] v1::GroupStatus status() const override;

 private:
  /// Starts a call on the group: runs `begin(GroupService&, Done<T>, Timeout)` on the loop.
  template <class T, class Begin>
  [[nodiscard]] v1::Pending<T> call(Begin begin);

  const v1::GroupNumber number_;
  const Check check_;
  const std::size_t max_command_bytes_;
  const std::shared_ptr<Inbox> inbox_;
  const std::shared_ptr<v1::detail::Executor> executor_;
  const std::shared_ptr<SessionOrder> order_ = std::make_shared<SessionOrder>();
  /// Commands enter the inbox in the order in which `order_` has seen them.
  const std::shared_ptr<std::mutex> submitting_ = std::make_shared<std::mutex>();
  Timeout timeout_;
};

}  // namespace quorate::library
