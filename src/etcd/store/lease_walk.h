#pragma once
// The response to LeaseTimeToLive for a lease whose keys are too many for one step.
//
// Invariant: it lists the keys that the lease had when the walk began.
// Created by the store, owned by the sender of the response, on the loop.

#include <memory>
#include <string>
#include <utility>

#include "etcd/store/lease_table.h"
#include "etcd/store/range_walk.h"
#include "etcd/store/reply_pieces.h"

namespace quorate::kv {

class LeaseWalk final : public RangeWalk {
 public:
  /// `pin` is lost when `leases` is replaced or destroyed. `head`: the encoded fields before the keys.
  LeaseWalk(LeaseTable& leases, std::int64_t id, Buffer head, std::shared_ptr<RangeWalk> pin)
      : leases_(leases),
        cursor_(leases.open_cursor(id)),
        revision_(pin->revision()),
        pin_(std::move(pin)),
        pieces_({std::move(head)}) {}

  [[nodiscard]] state::Execution prepare(state::Work& work, Callback<> /*ready*/) override {
    constexpr std::uint32_t kKeysField = 5;
    if (cursor_ == nullptr || is_lost()) {
      return state::Execution::done;
    }
    std::string keys;
    const bool is_done = leases_.next_keys(*cursor_, kKeysField, work, keys);
    pieces_.add(Buffer::adopt(std::move(keys)));
    if (!is_done) {
      return state::Execution::paused;
    }
    cursor_.reset();
    pin_.reset();
    return state::Execution::done;
  }
  [[nodiscard]] std::uint64_t size_bytes() const override { return pieces_.size_bytes(); }
  [[nodiscard]] std::uint64_t held_bytes() const override { return pieces_.held_bytes(); }
  [[nodiscard]] state::Execution read(Buffer& piece, Callback<> ready) override { return pieces_.read(piece, ready); }
  [[nodiscard]] bool is_lost() const override { return pin_ != nullptr && pin_->is_lost(); }
  [[nodiscard]] std::int64_t revision() const override { return revision_; }

 private:
  const LeaseTable& leases_;
  std::shared_ptr<LeaseCursor> cursor_;  ///< null when all keys are in pieces_
  const std::int64_t revision_;
  std::shared_ptr<RangeWalk> pin_;
  ReplyPieces pieces_;
};

}  // namespace quorate::kv
