#pragma once
// The response to a DeleteRange whose previous pairs need more than one chunk. They are read after the deletion, as
// fast as the client takes them, so their size does not matter.
//
// Invariant: the pairs are those of the range at the pinned revision, which is the last one before the deletion.
// Created by the store, owned by the sender of the response, on the loop.

#include <memory>
#include <string>

#include "etcd/store/range_scan.h"
#include "etcd/store/records/record_reader.h"

namespace quorate::etcd::store {

class DeletionReply final : public group::StreamedReply {
 public:
  /// `pair_bytes`: the encoded size of all prev_kvs. `index` and `reader` are valid until `pin` is lost.
  DeletionReply(const KeyIndex& index, RecordReader& reader, std::shared_ptr<IncrementalScan> pin, ByteView first_key,
                std::int64_t deleted, std::uint64_t pair_bytes);

  [[nodiscard]] std::uint64_t size_bytes() const override { return size_bytes_; }
  [[nodiscard]] group::WorkStatus read(Buffer& chunk, Callback<> ready) override;
  [[nodiscard]] bool is_lost() const override { return pin_->is_lost(); }

 private:
  const KeyIndex& index_;
  RecordReader& reader_;
  const std::shared_ptr<IncrementalScan> pin_;
  std::string next_key_;
  std::int64_t pairs_left_;
  Buffer head_;  ///< the first chunk, until it is read
  const std::uint64_t size_bytes_;
};

}  // namespace quorate::etcd::store
