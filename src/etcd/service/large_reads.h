#pragma once
// Range requests, read-only transactions and lists of a lease's keys whose answers take more than one loop iteration.
// Their keys are found and measured in slices, between other work. The requester then gets a walk, which makes the
// response's bytes as fast as the client reads.
//
// Invariants:
//   1. A slice is bounded, and a loop iteration passes between two slices.
//   2. At most kMaxScans responses are made or sent at a time, which bounds their memory. Other requests wait for as
//      long as their clients do.
//   3. A walk reads the state as it was when the walk began, which is after the request came.
// Owned by the group's service, on the loop.

#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "env/timer.h"
#include "etcd/service/kv_context.h"
#include "etcd/store/range_scan.h"

namespace quorate::etcd {

class LargeReads {
 public:
  static constexpr std::size_t kMaxScans = 8;
  static constexpr std::uint64_t kSliceKeys = 8192;
  /// The delay before the next try while all walks are in use
  static constexpr Duration kPause = std::chrono::milliseconds(10);

  explicit LargeReads(KvContext& context) : context_(context) {}

  void add(service::Request& request);
  void shut_down();

 private:
  struct Read {
    Ticket number = 0;
    std::shared_ptr<store::IncrementalScan> scan;  ///< none while the request waits for a free walk
    bool is_fetching = false;
  };

  void step(std::uint64_t);
  /// False if it waits for records, or for a free walk.
  bool serve(Read& read, service::Request& request);
  void on_fetched(std::uint64_t number);
  void schedule(Duration after);
  [[nodiscard]] bool has_free_scan();

  KvContext& context_;
  env::Timer timer_{context_.loop, Callback<>::to<&LargeReads::step>(this)};
  std::deque<Read> reads_;                         ///< served in rotation, one slice each
  std::vector<std::weak_ptr<store::IncrementalScan>> all_;  ///< walks that may still be in use
};

}  // namespace quorate::etcd
