#include "etcd/store/mvcc/reads.h"

#include <algorithm>
#include <optional>

#include "base/assert.h"
#include "etcd/store/lease_scan.h"
#include "etcd/store/mvcc/txn.h"
#include "etcd/store/mvcc/txn_scan.h"

namespace quorate::etcd::store {

group::WorkStatus Reads::range(ByteView bytes, Reply& reply, Callback<> ready) {
  reply = Reply{.revision = mvcc_.revision()};
  wire::RangeRequest request;
  if (!wire::read_request(bytes, request)) {
    reply.failure = Failure::malformed;
    return group::WorkStatus::done;
  }
  reader().begin();
  Selection selection;
  view_.select(request, read_limit_, selection);
  reply.failure = selection.failure;
  reply.work = std::min<std::uint64_t>(static_cast<std::uint64_t>(selection.count), read_limit_.keys) +
               selection.sorted_bytes / kBytesPerWork;
  if (selection.failure == Failure::none && !selection.is_large) {
    if (const std::optional<wire::RangeFields> fields = view_.read_pairs(request, selection)) {
      reply.body = wire::encode_reply(*fields);
    }
  }
  const group::WorkStatus progress = reader().finish(ready);
  stats_.ranges += progress == group::WorkStatus::done ? 1 : 0;
  return selection.is_large && progress == group::WorkStatus::done ? group::WorkStatus::paused : progress;
}

void Reads::track(const std::shared_ptr<RangeScan>& scan) {
  if (scans_.size() == scans_.capacity()) {  // an expired pointer still holds the scan's allocation
    std::erase_if(scans_, [](const auto& each) { return each.expired(); });
    scans_.reserve(2 * scans_.size());
  }
  scans_.push_back(scan);
}

std::shared_ptr<IncrementalScan> Reads::scan(Buffer bytes) {
  wire::RangeRequest request;
  const bool is_read = wire::read_request(bytes.view(), request);
  QUORATE_ASSERT(is_read, "range() has read this request", bytes.size());
  const std::int64_t revision = request.revision <= 0 ? mvcc_.revision() : request.revision;
  const std::optional<std::int64_t> count = view_.count_for_scan(request, revision, read_limit_.keys);
  auto scan = std::make_shared<RangeScan>(source_, view_.count_cache(), std::move(bytes), revision, count);
  track(scan);
  return scan;
}

std::shared_ptr<IncrementalScan> Reads::pin(std::int64_t revision) {
  auto scan = std::make_shared<RangeScan>(source_, view_.count_cache(), Buffer(), revision, std::nullopt);
  track(scan);
  return scan;
}

/// Runs a read-only transaction. It reads the latest versions, so it must wait while a write is only partly applied.
group::WorkStatus Reads::read_txn(ByteView bytes, Reply& reply, Callback<> ready) {
  reply = Reply{.revision = mvcc_.revision()};
  if (mvcc_.has_changes()) {
    waiting_.push_back(ready);
    return group::WorkStatus::pending;
  }
  ApplyTask task{.wants_reply = true};
  task.command.request = bytes;
  constexpr std::uint64_t kOperationsOfStep = 256;
  group::Work work{kOperationsOfStep};
  Txn txn(task, mvcc_, view_, stats_, read_limit_, nullptr);
  reader().begin(true);
  const bool is_large = txn.run(work) == group::WorkStatus::paused;
  QUORATE_ASSERT(!mvcc_.has_changes(), "a transaction of reads changes nothing", bytes.size());
  const group::WorkStatus progress = reader().finish(ready);
  if (is_large && progress == group::WorkStatus::done) {
    return group::WorkStatus::paused;
  }
  reply.failure = task.reply.failure;
  reply.work = (kOperationsOfStep - work.left) * kKeysPerUnit;
  reply.body = std::move(task.reply.body);
  reply.streamed_reply = std::move(task.reply.streamed_reply);
  return progress;
}

std::shared_ptr<IncrementalScan> Reads::scan_txn(Buffer bytes) {
  return std::make_shared<TxnScan>(std::move(bytes), mvcc_.index(), view_, pin(mvcc_.compact_revision()),
                                   [this](Buffer range) { return scan(std::move(range)); });
}

/// Starts a scan of the lease's keys. While a command is only partly applied, the scan would see its uncommitted
/// changes, so this returns null instead and calls `ready` later.
std::shared_ptr<IncrementalScan> Reads::scan_lease(std::int64_t id, Buffer head, Callback<> ready) {
  if (mvcc_.has_changes()) {
    waiting_.push_back(ready);
    return nullptr;
  }
  return std::make_shared<LeaseScan>(mvcc_.leases(), id, std::move(head), pin(mvcc_.revision()));
}

bool Reads::holds_compaction() {
  std::erase_if(scans_, [](const auto& scan) { return scan.expired(); });
  return std::ranges::any_of(scans_, [this](const auto& each) {
    const std::shared_ptr<RangeScan> scan = each.lock();
    return !scan->is_lost() && scan->revision() < mvcc_.compact_revision();
  });
}

void Reads::invalidate_scans() {
  for (const std::weak_ptr<RangeScan>& each : std::exchange(scans_, {})) {
    if (const std::shared_ptr<RangeScan> scan = each.lock()) {
      scan->lose();
    }
  }
}

}  // namespace quorate::etcd::store
