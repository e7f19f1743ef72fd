#pragma once
// The response to a read-only transaction whose comparisons or ranges are too large for one step. Each range is a
// separate scan. The concatenated chunks equal the response that a single step would build.
//
// The invariants of range_scan.h apply.
// Created by the store, owned by the sender of the response, on the loop.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "etcd/store/mvcc/comparisons.h"
#include "etcd/store/range_scan.h"
#include "etcd/wire/request.h"

namespace quorate::etcd::store {

class TxnScan final : public IncrementalScan {
 public:
  using BeginScan = std::function<std::shared_ptr<IncrementalScan>(Buffer request)>;

  /// Creates a scan that runs `request` at the view's current revision. `pin` is another scan, held open at the
  /// compacted revision so that compaction removes no version that the request may read. Once `pin->is_lost()` is
  /// true, this object must no longer use `index`, `view` or `begin_scan`.
  TxnScan(Buffer request, const KeyIndex& index, View& view, std::shared_ptr<IncrementalScan> pin,
          BeginScan begin_scan);

  [[nodiscard]] group::WorkStatus prepare(group::Work& work, Callback<> ready) override;
  [[nodiscard]] std::uint64_t size_bytes() const override { return response_.size; }
  [[nodiscard]] std::uint64_t held_bytes() const override {
    return prepared_bytes_ + requests_.size() * sizeof(wire::RangeRequest) +
           (prepared_ < ranges_.size() ? ranges_.back()->held_bytes() : 0);
  }
  [[nodiscard]] group::WorkStatus read(Buffer& chunk, Callback<> ready) override;
  [[nodiscard]] bool is_lost() const override;
  [[nodiscard]] std::int64_t revision() const override { return revision_; }
  [[nodiscard]] Failure failure() const override { return failure_; }

 private:
  /// An encoded TxnResponse, with the bodies of its range responses left out.
  struct Message {
    std::string bytes;
    /// For each Range operation, the offset in `bytes` at which its result is to be inserted.
    std::vector<std::size_t> ranges;
    std::uint64_t size = 0;  ///< the size of `bytes` plus the results of the Range operations
  };

  [[nodiscard]] group::WorkStatus compare(group::Work& work, Callback<> ready);
  void find_ranges(const wire::TxnRequest& txn, std::size_t& transaction);
  [[nodiscard]] Message encode(const wire::TxnRequest& txn, std::size_t& transaction, std::size_t& range) const;

  const Buffer bytes_;  ///< the encoded request; request_ points into it
  const wire::TxnRequest request_;
  const KeyIndex& index_;
  View& view_;
  const std::int64_t revision_;
  /// Retains the versions that the request may read; null once all range scans have started.
  std::shared_ptr<IncrementalScan> pin_;
  const BeginScan begin_scan_;
  Comparisons comparisons_;
  bool is_compared_ = false;
  Failure failure_ = Failure::none;
  /// The Range requests on the branches that the comparisons selected.
  std::vector<wire::RangeRequest> requests_;
  std::vector<std::shared_ptr<IncrementalScan>> ranges_;  ///< the range scans that have started
  std::size_t prepared_ = 0;                              ///< number of prepared ranges
  std::uint64_t prepared_bytes_ = 0;                      ///< the memory that the prepared ranges hold
  Message response_;

  std::size_t sent_ = 0;          ///< bytes of response_.bytes that were sent
  std::size_t range_ = 0;         ///< the next range to send, or the one being sent
  std::uint64_t range_sent_ = 0;  ///< bytes of range_ that were sent
};

}  // namespace quorate::etcd::store
