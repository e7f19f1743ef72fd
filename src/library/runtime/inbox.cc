#include "library/runtime/inbox.h"

#include <string>

namespace quorate::library {

void Inbox::call_group(v1::GroupNumber group, std::size_t bytes, Timeout timeout, Done<GroupService*> call) {
  bytes += kBytesOfACall;
  std::unique_lock lock(mutex_);
  if (last_.stopped || (waiting_bytes_ > 0 && waiting_bytes_ + bytes > kMaxBytes)) {
    v1::Error error = last_.stopped.value_or(v1::Error{
        v1::ErrorCode::not_done, "too many pending calls: the limit is " + std::to_string(kMaxBytes) + " bytes"});
    lock.unlock();
    call(std::move(error));
    return;
  }
  waiting_bytes_ += bytes;
  waiting_.group_calls.push_back({group, bytes, timeout, std::move(call)});
  schedule(lock);
}

void Inbox::call_member(Done<Member*> call) {
  std::unique_lock lock(mutex_);
  if (last_.stopped) {
    lock.unlock();
    call(*last_.stopped);
    return;
  }
  waiting_.member_calls.push_back(std::move(call));
  schedule(lock);
}

bool Inbox::add(Job&& job) {
  std::unique_lock lock(mutex_);
  if (last_.stopped) {
    return false;
  }
  waiting_.jobs.push_back(std::move(job));
  schedule(lock);
  return true;
}

void Inbox::schedule(std::unique_lock<std::mutex>& lock) {
  constexpr unsigned kMaxBatchesInIteration = 4;
  const bool was_scheduled = std::exchange(is_scheduled_, true);
  lock.unlock();
  if (was_scheduled) {
    return;
  }
  if (is_current() && batches_in_iteration_ < kMaxBatchesInIteration) {
    loop_.defer(Callback<>::to<&Inbox::run_batch>(this));
  } else {
    task_runner_->post([this] { run_batch(0); });
  }
}

void Inbox::run_batch(std::uint64_t) {
  ++batches_in_iteration_;
  {
    const std::lock_guard lock(mutex_);
    std::swap(running_, waiting_);
    waiting_bytes_ = 0;
    is_scheduled_ = false;
  }
  for (Job& job : running_.jobs) {
    job();
  }
  for (Done<Member*>& call : running_.member_calls) {
    member_ != nullptr ? call(member_) : call(*last_.stopped);
  }
  for (GroupCall& one : running_.group_calls) {
    member_ != nullptr ? member_->groups().with_group(one.group, one.bytes, std::move(one.call), one.timeout)
                       : one.call(*last_.stopped);
  }
  running_.jobs.clear();
  running_.member_calls.clear();
  running_.group_calls.clear();
}

void Inbox::close(v1::NodeStatus last) {
  {
    const std::lock_guard lock(mutex_);
    last_ = std::move(last);
  }
  member_ = nullptr;
  run_batch(0);
}

v1::NodeStatus Inbox::last_status() const {
  const std::lock_guard lock(mutex_);
  return last_;
}

}  // namespace quorate::library
