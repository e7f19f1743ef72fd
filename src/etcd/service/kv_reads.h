#pragma once
// Serves reads of the key-value store once their ReadIndex, if any, has succeeded.
//
// Invariant: a read never blocks the loop. If records must come from the engine, it resumes when they arrive. Owned by
// the group's KvServiceImpl, on the loop.

#include "etcd/service/kv_context.h"
#include "etcd/service/large_reads.h"
#include "etcd/service/read_permissions.h"

namespace quorate::etcd {

class KvReads {
 public:
  explicit KvReads(KvContext& context) : context_(context), large_(context) {}

  /// Serves a Range, a read-only transaction or HashKV from the current applied state.
  void serve(service::Request& request);
  void shut_down() { large_.shut_down(); }

 private:
  void on_fetched(std::uint64_t number);

  KvContext& context_;
  LargeReads large_;
};

}  // namespace quorate::etcd
