#pragma once
// Serves the reads that take more than one loop iteration: large Ranges, read-only transactions, and the key lists of
// leases. Their keys are found and measured in slices, between other work. The requester then gets a scan, which
// produces the response as fast as the client reads it.
//
// Invariants:
//   1. A slice is bounded, and a loop iteration passes between two slices.
//   2. A scan reads the state as of its start, which is after the request arrived. It has no deadline.
//   3. A scan reserves its estimated memory before it starts, and never waits for more. It fails only if it needs more
//      than MemoryGate::max_item_bytes().
// Owned by the group's service, on the loop.

#include <deque>
#include <memory>

#include "env/timer.h"
#include "etcd/service/cost/memory_estimate.h"
#include "etcd/service/kv_context.h"
#include "etcd/store/range_scan.h"

namespace quorate::etcd {

[[nodiscard]] MemoryEstimate estimate_read(const service::Request& request, const store::Store& store);

class LargeReads {
 public:
  static constexpr std::uint64_t kSliceKeys = 8192;
  /// The time between steps while all reads wait.
  static constexpr Duration kPause = std::chrono::milliseconds(10);

  explicit LargeReads(KvContext& context) : context_(context) {}

  void add(service::Request& request);
  void shut_down();

 private:
  struct Read {
    Ticket number = 0;
    std::shared_ptr<store::IncrementalScan> scan;  ///< null until the request's scan has started
    bool is_fetching = false;
    std::uint64_t work = 0;
    std::uint64_t reserved_bytes = 0;
    bool has_large_request = false;
  };

  void step(std::uint64_t);
  /// Runs one slice of the read. Returns false if the read is waiting for records.
  bool serve(Read& read, service::Request& request);
  void on_fetched(std::uint64_t number);
  void schedule(Duration after);
  void start(Read read);
  void start_waiting(std::uint64_t);
  void start_one_large_request();
  void charge();

  KvContext& context_;
  env::Timer timer_{context_.loop, Callback<>::to<&LargeReads::step>(this)};
  std::deque<Read> reads_;  ///< served in rotation, one slice each
                            /// The reads that wait for memory, oldest first.
  std::deque<Read> waiting_;
  std::uint64_t held_bytes_ = 0;
  /// The last read of start_one_large_request(), and its scan while the response is sent.
  Ticket unqueued_ = 0;
  std::weak_ptr<store::IncrementalScan> unqueued_scan_;
};

}  // namespace quorate::etcd
