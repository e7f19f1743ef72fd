#pragma once
// Reads of the key-value store, after their read round has succeeded.
//
// Invariant: a read never blocks the loop. If records must come from the engine, it continues when they are there.
// Owned by the group's KvServiceImpl, on the loop.

#include "etcd/service/kv_context.h"
#include "etcd/service/large_reads.h"
#include "etcd/service/read_request.h"

namespace quorate::etcd {

class KvReads {
 public:
  explicit KvReads(KvContext& context) : context_(context), large_(context) {}

  /// Reads the executed state as it is now: a range, a transaction of reads, or HashKV.
  void serve(service::Request& request);
  void shut_down() { large_.shut_down(); }

 private:
  void on_fetched(std::uint64_t number);

  KvContext& context_;
  LargeReads large_;
};

}  // namespace quorate::etcd
