#include "node/copied_disks/second_cluster_check.h"

#include <map>
#include <utility>

#include "base/text.h"

namespace quorate::node {
namespace {

constexpr int kTimeoutsBetweenChecks = 3;

}  // namespace

std::vector<std::string> listed_non_members(const NodeAccess& node) {
  const std::optional<cluster::AutoJoinConfig>& config = node.options().auto_join;
  if (!config || config->is_authoritative || !node.options().cores.keeps_log()) {
    return {};
  }
  cluster::ServerList list = config->read_list();
  const service::ClusterMembers& members = node.member_sync().members();
  for (const std::vector<consensus::MemberUrls>& known : {members.urls(), node.identity().member_urls()}) {
    for (const consensus::MemberUrls& member : known) {
      if (const cluster::ListedServer* const entry = cluster::entry_of(member, members, list)) {
        list.erase(list.begin() + (entry - list.data()));
      }
    }
  }
  std::vector<std::string> addresses;
  for (const cluster::ListedServer& server : list) {
    if (server.name != node.options().published.name) {
      addresses.push_back(group::address_of({NodeId(), server.urls}));
    }
  }
  return addresses;
}

Status check_no_second_cluster(const NodeAccess& node, std::span<const peer::MembersQuery::Outcome> outcomes) {
  const std::string own = cluster::urls_of(node.options().auto_join->read_list(), node.options().published.name);
  std::map<ClusterId, std::vector<std::string>> clusters;
  for (const peer::MembersQuery::Outcome& outcome : outcomes) {
    const std::optional<group::MembersReply> reply = group::members_reply_in(outcome.response);
    if (!reply || reply->cluster == node.identity().cluster) {
      continue;
    }
    if (own.empty() || reply->listed_urls.empty()) {
      continue;
    }
    if (!cluster::is_wildcard(own) && !cluster::has_common_url(reply->listed_urls, own)) {
      continue;
    }
    std::vector<std::string>& servers = clusters[reply->cluster];
    servers.push_back(outcome.address);
    if (const std::size_t voters = reply->configuration.membership.voters.size();
        voters > 1 && 2 * servers.size() > voters) {
      return fail(ErrorCode::foreign,
                  "the servers at " + join(servers, ", ") +
                      " of zoo.cfg have founded a second cluster without this server's data, which is unchanged. "
                      "To keep this data: stop those servers, move the folder `quorate` out of their dataDir, start "
                      "this server, and then start them. "
                      "To keep their data instead: move that folder out of this server's dataDir, and start it");
    }
  }
  return {};
}

SecondClusterCheck::SecondClusterCheck(NodeAccess& node, env::Transport& transport)
    : node_(node),
      transport_(transport),
      timer_(node.context().loop, Callback<>::to<&SecondClusterCheck::on_tick>(this)) {
  timer_.arm(node.context().clock.now() + node.context().election_timeout);
}

void SecondClusterCheck::on_tick(std::uint64_t) {
  const NodeContext& context = node_.context();
  timer_.arm(context.clock.now() + kTimeoutsBetweenChecks * context.election_timeout);
  std::vector<std::string> addresses = listed_non_members(node_);
  if (addresses.empty()) {
    return;
  }
  query_ = std::make_unique<peer::MembersQuery>(context.loop, context.clock, transport_, [this] {
    if (const Status checked = check_no_second_cluster(node_, query_->outcomes()); !checked) {
      node_.stop_with(checked.error());
    }
  });
  query_->join_as(node_.options().published.name);
  query_->send_query(std::move(addresses), (kTimeoutsBetweenChecks - 1) * context.election_timeout);
}

}  // namespace quorate::node
