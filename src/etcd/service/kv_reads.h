#pragma once
// Reads of the key-value store, after their read round has succeeded.
//
// Invariant: a read never blocks the loop. If records must come from the engine, it continues when they are there.
// Owned by the group's KvServiceImpl, on the loop.

#include "etcd/service/kv_parts.h"
#include "etcd/service/large_reads.h"
#include "etcd/service/read_request.h"

namespace quorate::service {

class KvReads {
 public:
  explicit KvReads(KvParts& parts) : parts_(parts), large_(parts) {}

  /// Reads the executed state as it is now: a range, a transaction of reads, or HashKV.
  void serve(Request& request);
  void shut_down() { large_.shut_down(); }

 private:
  void on_fetched(std::uint64_t number);

  KvParts& parts_;
  LargeReads large_;
};

}  // namespace quorate::service
