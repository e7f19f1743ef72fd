#pragma once
// The response to a transaction that only reads, if its ranges are too large for one step. Each range is a walk of its
// own. The pieces together are the same bytes as a small response would have.
//
// Invariants: those of range_walk.h.
// Created by the store, owned by the sender of the response, on the loop.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "etcd/store/range_walk.h"
#include "etcd/wire/request.h"

namespace quorate::kv {

class TxnWalk final : public RangeWalk {
 public:
  using BeginWalk = std::function<std::shared_ptr<RangeWalk>(Buffer request)>;

  /// `branches`: for each transaction of the request, whether its comparisons are true; nested ones follow their
  /// parent.
  TxnWalk(Buffer request, std::vector<bool> branches, std::int64_t revision, const BeginWalk& begin_walk);

  [[nodiscard]] state::Execution prepare(state::Work& work, Callback<> ready) override;
  [[nodiscard]] std::uint64_t size_bytes() const override { return response_.size; }
  [[nodiscard]] state::Execution read(Buffer& piece, Callback<> ready) override;
  [[nodiscard]] bool is_lost() const override;
  [[nodiscard]] std::int64_t revision() const override { return revision_; }

 private:
  /// An encoded message without the fields of its ranges.
  struct Message {
    std::string bytes;
    std::vector<std::size_t> ranges;  ///< for each range, the offset in `bytes` where its fields belong
    std::uint64_t size = 0;           ///< total size, including the ranges
  };

  void begin_ranges(const codec::TxnRequest& txn, std::size_t& transaction, const BeginWalk& begin_walk);
  [[nodiscard]] Message encode(const codec::TxnRequest& txn, std::size_t& transaction, std::size_t& range) const;

  const Buffer bytes_;  ///< the encoded request; request_ points into it
  codec::TxnRequest request_;
  const std::vector<bool> branches_;
  const std::int64_t revision_;
  std::vector<std::shared_ptr<RangeWalk>> ranges_;
  std::size_t prepared_ = 0;  ///< ranges that are prepared
  Message response_;

  std::size_t sent_ = 0;          ///< how many of response_.bytes were sent
  std::size_t range_ = 0;         ///< the next range to send, or the one being sent
  std::uint64_t range_sent_ = 0;  ///< bytes of range_ that were sent
};

}  // namespace quorate::kv
