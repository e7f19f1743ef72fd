#pragma once
// Discovery lets the members of a new cluster find each other without --initial-cluster, as in etcd:
//
//   --discovery-srv       DNS SRV records list all members (srv_discovery.h).
//   --discovery-token, --discovery-endpoints
//                         Each member registers with another, running cluster, and waits there for the others.
//                         Under /_etcd/registry/TOKEN/, the key _config/size holds the number of members, and each key
//                         members/ID holds "name=peer URL,...".
//
// A member that already has data skips discovery. Blocking, so it is used only at startup.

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

/// Sets `options.initial_cluster` if discovery is configured. On ErrorCode::not_found, the caller should retry later.
[[nodiscard]] Status discover_members(const DiscoveryOptions& discovery, server::MemberOptions& options,
                                      server::EventLog& log);

struct RegisteredMember {
  std::string key;
  std::string value;
  std::int64_t create_revision = 0;
};

/// Parses the registered members from an etcdserverpb.RangeResponse.
[[nodiscard]] std::vector<RegisteredMember> read_registry(ByteView range_response);

/// Returns the initial cluster: the first `size` members that registered. Fails with ErrorCode::invalid if `own_key` is
/// not among them.
[[nodiscard]] Result<std::string> cluster_of(std::vector<RegisteredMember> members, std::size_t size,
                                             std::string_view own_key);

}  // namespace quorate::etcd
