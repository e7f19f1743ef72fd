#include "etcd/store/mvcc/reads.h"

#include <algorithm>
#include <optional>

#include "base/assert.h"
#include "etcd/store/lease_walk.h"
#include "etcd/store/mvcc/txn.h"
#include "etcd/store/txn_walk.h"

namespace quorate::kv {

state::Execution Reads::range(ByteView bytes, Reply& reply, Callback<> ready) {
  reply = Reply{.revision = mvcc_.revision()};
  codec::RangeRequest request;
  if (!codec::read_request(bytes, request)) {
    reply.failure = Failure::malformed;
    return state::Execution::done;
  }
  reader().begin();
  Selection selection;
  view_.select(request, bound_, selection);
  reply.failure = selection.failure;
  if (selection.failure == Failure::none && !selection.is_large) {
    if (const std::optional<codec::RangeFields> fields = view_.read_pairs(request, selection)) {
      reply.body = codec::encode_reply(*fields);
    }
  }
  const state::Execution execution = reader().finish(ready);
  stats_.ranges += execution == state::Execution::done ? 1 : 0;
  return selection.is_large && execution == state::Execution::done ? state::Execution::paused : execution;
}

std::shared_ptr<RangeWalk> Reads::walk(Buffer bytes) {
  codec::RangeRequest request;
  const bool is_read = codec::read_request(bytes.view(), request);
  QUORATE_ASSERT(is_read, "range() has read this request", bytes.size());
  const std::int64_t revision = request.revision <= 0 ? mvcc_.revision() : request.revision;
  const std::optional<std::int64_t> count = view_.count_for_walk(request, revision, bound_.keys);
  auto walk = std::make_shared<RangeWalker>(source_, view_.page_counts(), std::move(bytes), revision, count);
  walks_.push_back(walk);
  return walk;
}

std::shared_ptr<RangeWalk> Reads::pin(std::int64_t revision) {
  auto walk = std::make_shared<RangeWalker>(source_, view_.page_counts(), Buffer(), revision, std::nullopt);
  walks_.push_back(walk);
  return walk;
}

/// A transaction reads the newest versions. So it waits while a command in progress has changed them.
state::Execution Reads::read_txn(ByteView bytes, Reply& reply, Callback<> ready) {
  reply = Reply{.revision = mvcc_.revision()};
  if (mvcc_.has_changes()) {
    waiting_.push_back(ready);
    return state::Execution::pending;
  }
  Task task{.wants_reply = true};
  task.command.request = bytes;
  state::Work work;
  Txn txn(task, mvcc_, view_, stats_, bound_, nullptr);
  reader().begin(true);
  const bool is_large = txn.run(work) == state::Execution::paused;
  QUORATE_ASSERT(!mvcc_.has_changes(), "a transaction of reads changes nothing", bytes.size());
  const state::Execution execution = reader().finish(ready);
  if (is_large && execution == state::Execution::done) {
    return state::Execution::paused;
  }
  reply.failure = task.reply.failure;
  reply.body = std::move(task.reply.body);
  reply.long_reply = std::move(task.reply.long_reply);
  return execution;
}

std::shared_ptr<RangeWalk> Reads::walk_txn(Buffer bytes) {
  return std::make_shared<TxnWalk>(std::move(bytes), mvcc_.index(), view_, pin(mvcc_.compact_revision()),
                                   [this](Buffer range) { return walk(std::move(range)); });
}

/// A cursor begins with the present keys of the lease. So it waits while a command in progress has changed keys.
std::shared_ptr<RangeWalk> Reads::walk_lease(std::int64_t id, Buffer head, Callback<> ready) {
  if (mvcc_.has_changes()) {
    waiting_.push_back(ready);
    return nullptr;
  }
  return std::make_shared<LeaseWalk>(mvcc_.leases(), id, std::move(head), pin(mvcc_.revision()));
}

bool Reads::holds_compaction() {
  std::erase_if(walks_, [](const auto& walk) { return walk.expired(); });
  return std::ranges::any_of(walks_, [this](const auto& each) {
    const std::shared_ptr<RangeWalker> walk = each.lock();
    return !walk->is_lost() && walk->revision() < mvcc_.compact_revision();
  });
}

void Reads::lose_walks() {
  for (const std::weak_ptr<RangeWalker>& each : std::exchange(walks_, {})) {
    if (const std::shared_ptr<RangeWalker> walk = each.lock()) {
      walk->lose();
    }
  }
}

}  // namespace quorate::kv
