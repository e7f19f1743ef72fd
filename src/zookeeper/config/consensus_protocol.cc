#include "zookeeper/config/consensus_protocol.h"

#include <algorithm>
#include <string>

#include "codec/crc32c.h"
#include "consensus/protocols/protocols.h"

namespace quorate::zookeeper {
namespace {

constexpr std::string_view kDefaultTreeProtocol = "zab";
// Tree groups have the ids 900,000 to 999,999, below the ids of extra services.
constexpr std::uint64_t kFirstTreeGroup = 900'000;
constexpr std::uint64_t kTreeGroups = 100'000;

}  // namespace

GroupId zookeeper_group_of(const consensus::Protocol& protocol) {
  return GroupId{kFirstTreeGroup + codec::crc32c(protocol.name()) % kTreeGroups};
}

bool is_zookeeper_group(GroupId group) {
  return group.value() >= kFirstTreeGroup && group.value() < kFirstTreeGroup + kTreeGroups;
}

Result<const consensus::Protocol*> choose_zookeeper_protocol(std::string_view wanted, std::span<const GroupId> stored) {
  if (!wanted.empty() && protocols::find(wanted, protocols::ordered()) == nullptr) {
    return fail(ErrorCode::invalid, "--zookeeper-consensus=" + std::string(wanted) + ": a tree runs on " +
                                        protocols::names(protocols::ordered()));
  }
  const auto existing = std::ranges::find_if(stored, is_zookeeper_group);
  if (existing == stored.end()) {
    return protocols::find(wanted.empty() ? kDefaultTreeProtocol : wanted, protocols::ordered());
  }
  for (const consensus::Protocol* protocol : protocols::ordered()) {
    if (zookeeper_group_of(*protocol) != *existing) {
      continue;
    }
    if (!wanted.empty() && wanted != protocol->name()) {
      return fail(ErrorCode::foreign, "--zookeeper-consensus=" + std::string(wanted) +
                                          ": ZooKeeper's tree on this member runs " + std::string(protocol->name()) +
                                          " and cannot change it; omit the flag");
    }
    return protocol;
  }
  return fail(ErrorCode::foreign, "ZooKeeper's tree on this member runs a protocol that this binary does not support",
              "use the binary that "
              "created it");
}

health::ServiceReport zookeeper_health(GroupId group) {
  health::ServiceReport report{.name = "zookeeper", .start_hint = "--zookeeper-listen"};
  for (const consensus::Protocol* protocol : protocols::ordered()) {
    if (zookeeper_group_of(*protocol) == group) {
      report.setup = "--zookeeper-consensus " + std::string(protocol->name());
    }
  }
  return report;
}

Status check_weights_fit(const consensus::Protocol& protocol, const server::ClusterIdentity& identity) {
  if (protocol.cores.supports_weights || identity.weights.empty()) {
    return {};
  }
  std::string others;
  for (const consensus::Protocol* one : protocols::ordered()) {
    if (one->cores.supports_weights) {
      others += (others.empty() ? "" : " or ") + std::string(one->name());
    }
  }
  return fail(ErrorCode::invalid,
              "zoo.cfg has group.N or weight.N, and ZooKeeper's tree runs " + std::string(protocol.name()) +
                  ", which supports only majority quorums; it needs --zookeeper-consensus=" + others);
}

}  // namespace quorate::zookeeper
