#pragma once
// The storage quota (--quota-backend-bytes) and the alarms, as in etcd. The leader rejects writes that would exceed the
// quota, and raises the NOSPACE alarm. While an alarm is active, the leader rejects:
//
//   CORRUPT  all writes, except alarm commands
//   NOSPACE  writes that may grow the store
//
// Owned by the group's service, on the loop.

#include <cstdint>
#include <span>

#include "base/bytes.h"
#include "etcd/auth/caller.h"
#include "etcd/service/kv_context.h"
#include "etcd/store/command.h"
#include "etcd/store/store.h"
#include "service/engine/request_engine.h"

namespace quorate::etcd {

/// The bytes that a request counts against the quota: 256 plus the key and value sizes for a put, the cost of the
/// larger branch for a txn, and 64 for a lease grant. 0 if the request cannot grow the store. A put with `ignore_value`
/// copies the key's record in `store`, which is assumed to have at least `min_record_bytes`.
[[nodiscard]] service::Growth quota_cost(store::CommandKind kind, ByteView request, const store::Store& store,
                                         std::uint64_t min_record_bytes = 1);

/// Returns `ok`, `corrupt` or `no_space`. `may_grow`: the request's quota_cost() is not 0.
[[nodiscard]] service::Outcome check_alarms(std::span<const store::Alarm> alarms, store::CommandKind kind,
                                            bool may_grow);

class StorageQuota {
 public:
  StorageQuota(KvContext& context, service::RequestEngine& engine) : context_(context), engine_(engine) {}

  /// Returns `ok` or `no_space`, and raises the alarm if the store is nearly full. `cost`: the request's quota_cost().
  [[nodiscard]] service::Outcome check(const auth::Caller& caller, store::CommandKind kind, ByteView request,
                                       std::uint64_t cost);
  /// Like quota_cost(), but a transaction copies no more than its budget.
  [[nodiscard]] service::Growth growth_of(store::CommandKind kind, ByteView request,
                                          std::uint64_t min_record_bytes = 1) const;
  /// See service::ServiceState::admit(). A write waits if it does not fit into the quota beside those in flight.
  [[nodiscard]] std::optional<service::Growth> admit(const auth::Caller& caller, store::CommandKind kind,
                                                     ByteView request, const service::GrowthInFlight& in_flight);

 private:
  void raise_no_space();
  void on_raised(std::uint64_t, const service::Response&) { is_raising_ = false; }

  KvContext& context_;
  service::RequestEngine& engine_;
  bool is_raising_ = false;  ///< the NOSPACE alarm is proposed but not applied yet
};

}  // namespace quorate::etcd
