#pragma once
// Serves reads of the key-value store once their ReadIndex, if any, has succeeded.
//
// Invariants:
//   1. A read never blocks the loop. If records must come from the engine, it resumes when they arrive.
//   2. A loop iteration builds about KvConfig::read_burst_bytes of responses from memory at most.
//   3. While client memory is short, only small reads are served. The others wait in order, without a deadline.
//   4. A large response counts as client memory from the fetch of its records until the frontend has it.
// Owned by the group's KvServiceImpl, on the loop.

#include <deque>
#include <map>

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
  [[nodiscard]] std::uint64_t estimate(const service::Request& request) const;
  /// Returns null if the request has ended.
  [[nodiscard]] service::Request* find(Ticket number) const;
  void serve_or_wait(service::Request& request);
  void serve_waiting(std::uint64_t);
  void serve_now(service::Request& request);
  void resume(std::uint64_t number);
  void begin_burst(std::uint64_t);
  void charge() { context_.memory.reads->set_held_bytes(fetching_bytes_ + built_bytes_); }

  KvContext& context_;
  LargeReads large_;
  std::size_t burst_bytes_ = 0;               ///< of the responses since begin_burst()
  std::deque<Ticket> postponed_;              ///< reads that wait for the next burst, oldest first
  std::deque<Ticket> waiting_;                ///< reads that wait for memory, oldest first
  std::map<Ticket, std::uint64_t> fetching_;  ///< the estimates of the reads that wait for the engine
  std::uint64_t fetching_bytes_ = 0;          ///< their sum
  std::uint64_t built_bytes_ = 0;             ///< of the large responses of this loop iteration
  env::Timer timer_{context_.loop, Callback<>::to<&KvReads::begin_burst>(this)};
};

}  // namespace quorate::etcd
