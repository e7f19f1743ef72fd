#include "library/runtime/group_handle.h"

#include <algorithm>

#include "library/service/state_machine_exceptions.h"

namespace quorate::library {

template <class T, class Begin>
v1::Pending<T> GroupHandle::call(Begin begin) {
  auto promise = std::make_shared<v1::detail::Promise<T>>(executor_);
  inbox_->call_group(
      number_, 0, timeout_,
      [done = done_of(promise), begin = std::move(begin), timeout = timeout_](v1::Result<GroupService*> group) mutable {
        group ? begin(**group, std::move(done), timeout) : done(group.error());
      });
  return v1::Pending<T>(std::move(promise));
}

std::shared_ptr<v1::detail::AnyGroup> GroupHandle::with_timeout(std::chrono::milliseconds timeout) const {
  auto handle = std::make_shared<GroupHandle>(*this);
  handle->timeout_ = std::clamp<std::chrono::milliseconds>(timeout, std::chrono::milliseconds(1), std::chrono::days(1));
  return handle;
}

v1::Pending<std::string> GroupHandle::submit(std::string command, std::optional<v1::Once> once) {
  auto promise = std::make_shared<v1::detail::Promise<std::string>>(executor_);
  std::string refusal;
  const Status checked = check_ == nullptr ? Status() : call_state_machine("check", [&] { refusal = check_(command); });
  if (!checked || !refusal.empty()) {
    promise->set(v1::Error{v1::ErrorCode::refused, checked ? refusal : checked.error().text});
    return v1::Pending<std::string>(std::move(promise));
  }
  const std::size_t bytes = command.size();
  Done<std::string> done = done_of(promise);
  const auto lock = once ? std::unique_lock(*submitting_) : std::unique_lock<std::mutex>();
  // The loop will refuse a command that is too large, so no other command may wait for it.
  const std::uint64_t after = once && bytes <= max_command_bytes_ ? order_->begin(*once, done) : 0;
  inbox_->call_group(number_, bytes, timeout_,
                     [command = std::move(command), once, after, timeout = timeout_,
                      done = std::move(done)](v1::Result<GroupService*> group) mutable {
                       group ? (*group)->submit(command, once, after, std::move(done), timeout) : done(group.error());
                     });
  return v1::Pending<std::string>(std::move(promise));
}

void GroupHandle::read(std::unique_ptr<v1::detail::Query> query, ReadKind kind) {
  inbox_->call_group(number_, 0, timeout_,
                     [query = std::move(query), kind, timeout = timeout_](v1::Result<GroupService*> group) mutable {
                       group ? (*group)->query(std::move(query), kind, timeout) : query->fail(group.error());
                     });
}

v1::Pending<std::uint64_t> GroupHandle::open_session() {
  return call<std::uint64_t>([](GroupService& group, Done<std::uint64_t> done, Timeout timeout) {
    group.open_session(std::move(done), timeout);
  });
}

v1::Pending<void> GroupHandle::close_session(std::uint64_t session) {
  return call<void>([session](GroupService& group, Done<void> done, Timeout timeout) {
    group.close_session(session, std::move(done), timeout);
  });
}

v1::Pending<void> GroupHandle::transfer_leadership(std::string member) {
  return begin_on_member(
      *inbox_, executor_,
      [number = number_, name = std::move(member), timeout = timeout_](Member& own, Done<void> done) {
        own.transfer_leadership(number, name, std::move(done), timeout);
      });
}

v1::Pending<std::uint64_t> GroupHandle::backup(v1::Path file) {
  return call<std::uint64_t>([file = std::move(file)](GroupService& group, Done<std::uint64_t> done, Timeout) {
    group.backup(file, std::move(done));
  });
}

v1::Pending<std::uint64_t> GroupHandle::save() {
  return call<std::uint64_t>(
      [](GroupService& group, Done<std::uint64_t> done, Timeout) { group.save(std::move(done)); });
}

v1::GroupStatus GroupHandle::status() const {
  if (auto status = inbox_->run_query([this](const Member& member) { return member.status_of(number_); })) {
    return std::move(*status);
  }
  const v1::NodeStatus last = inbox_->last_status();
  return *std::ranges::find(last.groups, number_, &v1::GroupStatus::number);
}

}  // namespace quorate::library
