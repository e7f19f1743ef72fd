#pragma once
// Estimates from the key index how much memory a request will need, so that it can wait for that memory first.
//
// An estimate takes bounded time. Where the index cannot tell in that time, the estimate is too high.
// A value type for one request, on the loop.

#include <cstdint>

#include "etcd/store/store.h"
#include "etcd/wire/request.h"

namespace quorate::etcd {

class MemoryEstimate {
 public:
  explicit MemoryEstimate(const store::Store& store) : store_(store) {}

  void add_lease_keys() { scan_bytes_ += store_.memory_bytes(); }
  void add(const wire::RangeRequest& range);
  void add(const wire::PutRequest& put);
  void add(const wire::DeleteRangeRequest& deletion);
  /// Counts both branches.
  void add(const wire::TxnRequest& txn);
  void add(const wire::RequestOp& op);
  /// A malformed request adds nothing.
  template <class Message>
  void add_encoded(ByteView bytes) {
    if (Message message; wire::read_request(bytes, message)) {
      add(message);
    }
  }

  /// The records that the request returns, sorts or compares.
  [[nodiscard]] std::uint64_t record_bytes() const { return record_bytes_; }
  /// The peak of IncrementalScan::held_bytes(), if the request is served by a scan.
  [[nodiscard]] std::uint64_t scan_bytes() const { return scan_bytes_; }

 private:
  [[nodiscard]] store::Store::IntervalSize measure(ByteView key, ByteView range_end, std::int64_t revision);

  const store::Store& store_;
  std::uint64_t visits_left_ = 4096;  ///< keys whose sizes may still be looked up
  std::uint64_t record_bytes_ = 0;
  std::uint64_t scan_bytes_ = 0;
};

}  // namespace quorate::etcd
