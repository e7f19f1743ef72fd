#include "etcd/store/mvcc/deletion_reply.h"

#include <utility>
#include <vector>

#include "base/assert.h"

namespace quorate::etcd::store {

DeletionReply::DeletionReply(const KeyIndex& index, RecordReader& reader, std::shared_ptr<IncrementalScan> pin,
                             ByteView first_key, std::int64_t deleted, std::uint64_t pair_bytes)
    : index_(index),
      reader_(reader),
      pin_(std::move(pin)),
      next_key_(first_key),
      pairs_left_(deleted),
      head_(wire::encode_reply(wire::DeleteRangeFields{.deleted = deleted})),
      size_bytes_(head_.size() + pair_bytes) {}

group::WorkStatus DeletionReply::read(Buffer& chunk, Callback<> ready) {
  constexpr int kKeysOfChunk = 1024;
  if (is_lost() || !head_.empty()) {
    chunk = std::exchange(head_, {});
    return group::WorkStatus::done;
  }
  std::vector<Buffer> records;
  std::vector<ByteView> pairs;
  std::size_t bytes = 0;
  reader_.begin();
  KeyIndex::Cursor at = index_.lower_bound(next_key_);
  for (int i = 0; i < kKeysOfChunk && bytes < wire::kReplyChunkBytes && std::ssize(pairs) < pairs_left_;
       ++i, at.next()) {
    QUORATE_ASSERT(at.valid(), "the index keeps the keys of a pinned revision", pin_->revision(), pairs_left_);
    if (VersionInfo info; at.entry().find_at(pin_->revision(), info)) {
      const env::Lookup::State state = reader_.read(info.at.revision(), records.emplace_back());
      QUORATE_ASSERT(state != env::Lookup::State::absent, "the engine keeps a pinned revision", info.at.main);
      pairs.push_back(pair_of(records.back()));
      bytes += info.at.size_bytes;
    }
  }
  if (reader_.finish(ready) == group::WorkStatus::pending) {
    return group::WorkStatus::pending;
  }
  pairs_left_ -= std::ssize(pairs);
  next_key_ = at.valid() ? at.entry().key() : ByteView();
  chunk = wire::encode_reply(wire::DeleteRangeFields{.prev_kvs = pairs});
  return group::WorkStatus::done;
}

}  // namespace quorate::etcd::store
