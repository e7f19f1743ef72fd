#pragma once
// How the members of a new cluster find each other without --initial-cluster, as in etcd:
//
//   --discovery-srv       DNS SRV records name all members (srv_discovery.h).
//   --discovery-token, --discovery-endpoints
//                         Each member writes itself to another, running cluster, and waits there for the others:
//                         /_etcd/registry/TOKEN/_config/size has their number, and members/ID a "name=peer URL,...".
//
// A member that has data knows the others already, and asks nobody. Blocking, so only for the start.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::etcd {

struct DiscoveryOptions {
  std::string srv;
  std::string srv_name;
  std::string token;
  std::vector<std::string> endpoints;
  std::chrono::nanoseconds timeout = std::chrono::seconds(5);
};

/// Sets `initial_cluster` if one of these flags is set. ErrorCode::not_found: try again later.
[[nodiscard]] Status discover_members(const DiscoveryOptions& discovery, server::MemberOptions& options, server::EventLog& log);

struct RegisteredMember {
  std::string key;
  std::string value;
  std::int64_t create_revision = 0;
};

/// The members in an etcdserverpb.RangeResponse.
[[nodiscard]] std::vector<RegisteredMember> read_registry(ByteView range_response);

/// The cluster: the first `size` that have registered. ErrorCode::invalid: `own_key` is not one of them.
[[nodiscard]] Result<std::string> cluster_of(std::vector<RegisteredMember> members, std::size_t size,
                                             std::string_view own_key);

}  // namespace quorate::etcd
