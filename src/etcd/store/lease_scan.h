#pragma once
// The response to LeaseTimeToLive for a lease with too many keys to list in one step.
//
// Invariant: it lists the keys that the lease had when the scan began.
// Created by the store, owned by the sender of the response, on the loop.

#include <memory>
#include <string>
#include <utility>

#include "etcd/store/chunked_reply.h"
#include "etcd/store/lease_table.h"
#include "etcd/store/range_scan.h"

namespace quorate::etcd::store {

class LeaseScan final : public IncrementalScan {
 public:
  /// `head` holds the encoded response fields that precede the keys. `pin` reports is_lost() once `leases` is replaced
  /// or destroyed.
  LeaseScan(LeaseTable& leases, std::int64_t id, Buffer head, std::shared_ptr<IncrementalScan> pin)
      : leases_(leases),
        cursor_(leases.open_cursor(id)),
        revision_(pin->revision()),
        pin_(std::move(pin)),
        chunks_({std::move(head)}) {}

  [[nodiscard]] group::WorkStatus prepare(group::Work& work, Callback<> /*ready*/) override {
    constexpr std::uint32_t kKeysField = 5;
    if (cursor_ == nullptr || is_lost()) {
      return group::WorkStatus::done;
    }
    std::string keys;
    const bool is_done = leases_.next_keys(*cursor_, kKeysField, work, keys);
    chunks_.add(Buffer::adopt(std::move(keys)));
    if (!is_done) {
      return group::WorkStatus::paused;
    }
    cursor_.reset();
    pin_.reset();
    return group::WorkStatus::done;
  }
  [[nodiscard]] std::uint64_t size_bytes() const override { return chunks_.size_bytes(); }
  [[nodiscard]] std::uint64_t held_bytes() const override { return chunks_.held_bytes(); }
  [[nodiscard]] group::WorkStatus read(Buffer& chunk, Callback<> ready) override { return chunks_.read(chunk, ready); }
  [[nodiscard]] bool is_lost() const override { return pin_ != nullptr && pin_->is_lost(); }
  [[nodiscard]] std::int64_t revision() const override { return revision_; }

 private:
  const LeaseTable& leases_;
  std::shared_ptr<LeaseCursor> cursor_;  ///< null when all keys are in chunks_
  const std::int64_t revision_;
  std::shared_ptr<IncrementalScan> pin_;
  ChunkedReply chunks_;
};

}  // namespace quorate::etcd::store
