#pragma once
// The objects that the key-value service's classes share, in addition to those in the generic EngineContext.
//
// Owned by the group's KvServiceImpl, which outlives the classes that use it. On the loop.

#include <utility>

#include "etcd/service/cost/memory_gate.h"
#include "etcd/service/kv_config.h"
#include "etcd/service/kv_stats.h"
#include "etcd/store/store.h"
#include "service/engine/engine_context.h"

namespace quorate::etcd {

struct KvContext : service::EngineContext {
  KvContext(const KvConfig& the_settings, GroupId the_group, NodeId the_self, Incarnation the_incarnation,
            const env::Clock& the_clock, env::Loop& the_loop, TraceSink& the_traces, service::ServiceState& the_state)
      : service::EngineContext(the_settings, the_group, the_self, the_incarnation, the_clock, the_loop, the_traces,
                               the_state),
        settings(the_settings) {}

  [[nodiscard]] static service::Response response_of(store::Reply reply) {
    return {.outcome = reply.failure == store::Failure::none ? service::Outcome::ok : service::Outcome::failed,
            .failure = reply.failure,
            .revision = reply.revision,
            .body = std::move(reply.body),
            .streamed_reply = std::move(reply.streamed_reply),
            .work = reply.work};
  }

  /// Exposes the request table, because disk reads, large reads and physical compactions keep their requests pending
  /// for many loop iterations.
  using service::EngineContext::requests;

  const KvConfig settings;
  MemoryGates memory;
  store::Store* store = nullptr;  ///< set by attach()
  KvStats kv_stats;               ///< all counters except the RequestStats, which are in `stats`
};

}  // namespace quorate::etcd
