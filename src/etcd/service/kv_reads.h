#pragma once
// Serves reads of the key-value store once their ReadIndex, if any, has succeeded.
//
// Invariants:
//   1. A read never blocks the loop. If records must come from the engine, it resumes when they arrive.
//   2. A loop iteration builds about KvConfig::read_burst_bytes of responses from memory at most. Only at its end does
//      the node count responses as client memory, and drop the reads of the clients that hold too much.
// Owned by the group's KvServiceImpl, on the loop.

#include <deque>

#include "env/timer.h"
#include "etcd/service/kv_context.h"
#include "etcd/service/large_reads.h"
#include "etcd/service/read_permissions.h"

namespace quorate::etcd {

class KvReads {
 public:
  explicit KvReads(KvContext& context) : context_(context), large_(context) {}

  /// Serves a Range, a read-only transaction or HashKV from the current applied state.
  void serve(service::Request& request);
  void shut_down();

 private:
  [[nodiscard]] bool is_burst_over() const { return burst_bytes_ >= context_.settings.read_burst_bytes; }
  void serve_now(service::Request& request);
  void resume(std::uint64_t number);
  void begin_burst(std::uint64_t);

  KvContext& context_;
  LargeReads large_;
  std::size_t burst_bytes_ = 0;   ///< of the responses since begin_burst()
  std::deque<Ticket> postponed_;  ///< reads that wait for the next burst, oldest first
  env::Timer timer_{context_.loop, Callback<>::to<&KvReads::begin_burst>(this)};
};

}  // namespace quorate::etcd
