#pragma once
// The lease messages of etcdserverpb that the service itself reads and writes. Pure functions.

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "etcd/auth/caller.h"
#include "service/lease_expiry_times.h"

namespace quorate::etcd {

/// A LeaseKeepAliveRequest or a LeaseTimeToLiveRequest; the two begin with the same fields.
struct LeaseQuery {
  std::int64_t id = 0;
  bool keys = false;  ///< also list the lease's keys; only in LeaseTimeToLiveRequest
  /// The client's identity, added by the node that received the request. A node of an older version omits it, and
  /// checks permissions itself.
  auth::Caller caller = auth::Caller::node();
};

/// Returns nullopt if the bytes are malformed.
[[nodiscard]] std::optional<LeaseQuery> read_lease_query(ByteView bytes);
/// Encodes the request that is forwarded to the leader.
[[nodiscard]] Buffer encode_lease_query(const LeaseQuery& query);

// These functions encode the lease responses without their headers.
[[nodiscard]] Buffer keep_alive_reply(std::int64_t id, const service::LeaseExpiryTimes::View& times);
[[nodiscard]] Buffer time_to_live_reply(std::int64_t id, const service::LeaseExpiryTimes::View& times,
                                        std::span<const Buffer> keys);
[[nodiscard]] Buffer lease_list_reply(std::span<const std::int64_t> ids);
[[nodiscard]] std::vector<ByteView> keys_in_time_to_live_reply(ByteView reply);
[[nodiscard]] std::int64_t id_in_time_to_live_reply(ByteView reply);

}  // namespace quorate::etcd
