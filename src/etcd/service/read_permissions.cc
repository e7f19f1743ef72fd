#include "etcd/service/read_permissions.h"

#include <optional>
#include <utility>

#include "base/assert.h"
#include "etcd/service/lease_messages.h"
#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

using store::Failure;

constexpr std::uint8_t kHasCaller = 0x80;  ///< flag in the operation byte: the bytes begin with the caller

/// Checks that the caller may list the leases. As in etcd, that requires permission to read every leased key.
Failure check_lease_list(const store::Store& store, const auth::Caller& caller) {
  Failure failure = store::failure_of(store.auth().check_user(caller));
  if (store.auth().check_root(caller) == auth::AuthError::none) {
    return failure;
  }
  for (const store::LeaseInfo& lease : store.leases()) {
    if (failure == Failure::none) {
      failure = store.may_use_lease(caller, lease.id, auth::Access::read);
    }
  }
  return failure;
}

}  // namespace

StoredRead stored(ReadKind kind, Buffer request, const auth::Caller& caller) {
  const std::uint8_t operation = std::to_underlying(kind);
  if (caller.kind == auth::Caller::Kind::anonymous) {
    return {operation, std::move(request)};
  }
  return {static_cast<std::uint8_t>(operation | kHasCaller),
          auth::encode({.caller = caller, .kind = kHasCaller, .request = request.view()})};
}

ReadRequest read_of(const service::Request& request) {
  if ((request.operation & kHasCaller) == 0) {
    return {static_cast<ReadKind>(request.operation), request.bytes.view(), {}};
  }
  const std::optional<auth::AuthenticatedRequest> read = auth::read_authenticated_request(request.bytes.view());
  QUORATE_ASSERT(read.has_value(), "this node has encoded it", request.number);
  return {static_cast<ReadKind>(request.operation & ~kHasCaller), read->request, read->caller};
}

Failure check_read(const store::Store& store, const ReadRequest& read) {
  const auth::AuthState& state = store.auth();
  if (!state.is_enabled()) {
    return Failure::none;
  }
  switch (read.kind) {
    case ReadKind::range: {
      wire::RangeRequest range;
      return wire::read_request(read.bytes, range)
                 ? store::failure_of(state.check_range(read.caller, range.key, range.range_end, auth::Access::read))
                 : Failure::none;
    }
    case ReadKind::txn: return store.check_permission(read.caller, store::CommandKind::txn, read.bytes);
    case ReadKind::hash_kv: return store::failure_of(state.check_root(read.caller));
    case ReadKind::lease_list: return check_lease_list(store, read.caller);
    case ReadKind::lease_keys:
      return store.may_use_lease(read.caller, id_in_time_to_live_reply(read.bytes), auth::Access::read);
    case ReadKind::alarm_list: return store::failure_of(state.check_user(read.caller));
    case ReadKind::auth: return store.check_permission(read.caller, store::CommandKind::auth, read.bytes);
  }
  QUORATE_UNREACHABLE("a read of an unknown kind", static_cast<int>(read.kind));
}

}  // namespace quorate::etcd
