#pragma once
// A request of ZooKeeper's command `reconfig`, and the changes of the cluster's members that carry it out.
//
// Pure functions.

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "consensus/contract/entry.h"
#include "service/members/change.h"
#include "zookeeper/service/ensemble.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper {

struct ReconfigRequest {
  std::string joining{};      ///< "server.5=host:2888:3888:participant;2181,..."
  std::string leaving{};      ///< "3,4"
  std::string all{};          ///< replaces `joining` and `leaving`: the whole list, separated by commas or new lines
  std::int64_t version = -1;  ///< the version of the list that the client wants to change; -1: any

  /// None if malformed.
  [[nodiscard]] static std::optional<ReconfigRequest> decode(ByteView body);
};

/// The servers that the client wants. None if a server has no id or not all three ports, two have the same address, or
/// fewer than `fewest_voters` vote.
[[nodiscard]] std::optional<std::vector<EnsembleServer>> wanted_servers(const ReconfigRequest& request,
                                                                        const Ensemble& present,
                                                                        std::size_t fewest_voters);

/// A member of the cluster, as this node knows it.
struct PresentMember {
  NodeId node;
  std::string urls;
  bool will_vote = true;   ///< the member votes, or will vote as soon as it has caught up
  bool is_running = true;  ///< there is a connection
};

/// The changes that lead to `wanted`, the result of wanted_servers(). Stopped servers are removed first, because an
/// addition needs a running majority. Running servers are removed last, so that the cluster does not shrink more than
/// necessary. New members get URLs with the scheme of `members`.
///
/// If a server that runs gets a new address, it stays the same member. Another member takes its place if it does not
/// run (it may have lost its disk), or if `request.leaving` names it.
///
/// bad_arguments: a voter would have to become an observer, or a server would have to serve its clients at another
/// port. new_config_no_quorum: most voters must run and keep their address, so that a wrong address can be corrected.
/// This error is also returned if a server with a new address seems stopped and this node is not the leader. This node
/// may have lost only its own connection to that server.
[[nodiscard]] std::expected<std::vector<service::MemberChange>, tree::ErrorCode> changes_to(
    std::span<const EnsembleServer> wanted, const ReconfigRequest& request, const Ensemble& present,
    std::span<const PresentMember> members, bool is_leader);

}  // namespace quorate::zookeeper
