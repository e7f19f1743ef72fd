#pragma once
// A ZooKeeper `reconfig` request, and the membership changes that implement it.
//
// Pure functions.

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "consensus/contract/entry.h"
#include "service/change_request.h"
#include "zookeeper/service/config_node_format.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper {

struct ReconfigRequest {
  std::string joining{};  ///< servers to add, such as "server.5=host:2888:3888:participant;2181,..."
  std::string leaving{};  ///< ids of the servers to remove, such as "3,4"
  /// The complete new list, separated by commas or newlines; an alternative to `joining` and `leaving`.
  std::string all{};
  std::int64_t version = -1;  ///< the expected configuration version; -1: any

  /// Returns nothing if the input is malformed.
  [[nodiscard]] static std::optional<ReconfigRequest> decode(ByteView body);
};

/// The requested server list. Returns nothing if a server lacks an id or one of its three ports, if two servers have
/// the same address, or if there are fewer than `fewest_voters` voters.
[[nodiscard]] std::optional<std::vector<EnsembleServer>> wanted_servers(const ReconfigRequest& request,
                                                                        const Ensemble& present,
                                                                        std::size_t fewest_voters);

/// A member of the cluster, as this node knows it.
struct PresentMember {
  NodeId node;
  std::string urls;
  bool will_vote = true;   ///< the member votes, or will vote as soon as it has caught up
  bool is_running = true;  ///< this node is connected to the member
};

/// The changes that lead to `wanted`, the result of wanted_servers(). Stopped servers are removed first, because an
/// addition needs a running majority. Running servers are removed last, so that the cluster does not shrink more than
/// necessary. New members get URLs with the scheme of `members`.
///
/// A running server that gets a new address remains the same member. It is replaced by a new member if it is not
/// running (it may have lost its disk), or if `request.leaving` names it.
///
/// Errors:
///   - bad_arguments: a voter would become an observer, or a server's client port would change.
///   - new_config_no_quorum: an address changes without a majority of voters that are running and keep their addresses.
///     That majority is needed to correct a wrong address. Also returned if a server with a new address seems stopped
///     and this node is not the leader, because only this node's connection to that server may be down.
[[nodiscard]] std::expected<std::vector<service::MemberChange>, tree::ErrorCode> changes_to(
    std::span<const EnsembleServer> wanted, const ReconfigRequest& request, const Ensemble& present,
    std::span<const PresentMember> members, bool is_leader);

}  // namespace quorate::zookeeper
