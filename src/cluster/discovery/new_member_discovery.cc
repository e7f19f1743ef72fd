#include "cluster/discovery/new_member_discovery.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "consensus/contract/membership_codec.h"

namespace quorate::cluster {
namespace {

constexpr int kElectionTimeoutsBetweenTicks = 3;

}  // namespace

NewMemberDiscovery::NewMemberDiscovery(node::NodeContext context, ClusterId cluster,
                                       const service::ClusterMembers& members, group::Host& host,
                                       env::Transport& transport, std::function<ServerList()> read_list)
    : context_(std::move(context)),
      cluster_(cluster),
      members_(members),
      host_(host),
      transport_(transport),
      read_list_(std::move(read_list)) {
  on_tick(0);
}

void NewMemberDiscovery::on_tick(std::uint64_t) {
  timer_.arm(context_.clock.now() + kElectionTimeoutsBetweenTicks * context_.election_timeout);
  const bool has_leader = !members_.status().leader.is_none();
  if (!std::exchange(had_leader_, has_leader) && !has_leader) {
    send_query();
  }
}

std::string NewMemberDiscovery::reported_urls(NodeId member) const {
  const auto reported = reported_urls_.find(member);
  return reported == reported_urls_.end() || !members_.status().leader.is_none() ? "" : reported->second;
}

void NewMemberDiscovery::send_query() {
  std::set<std::string> addresses;
  for (const consensus::MemberUrls& member : host_.member_urls()) {
    if (member.node != context_.self) {
      addresses.insert(group::address_of(member));
    }
  }
  for (const ListedServer& server : read_list_()) {
    if (!is_wildcard(server.urls)) {
      addresses.insert(group::address_of({NodeId(), server.urls}));
    }
  }
  members_query_ =
      std::make_unique<peer::MembersQuery>(context_.loop, context_.clock, transport_, [this] { on_server_reported(); });
  members_query_->send_query({addresses.begin(), addresses.end()},
                             (kElectionTimeoutsBetweenTicks - 1) * context_.election_timeout);
}

void NewMemberDiscovery::on_server_reported() {
  reported_urls_.clear();
  const auto is_removed = [&stored = members_.stored_urls()](NodeId member) {
    return stored.contains(member) && consensus::member_urls_from_text(member, stored.at(member).view()).urls.empty();
  };
  for (const peer::MembersQuery::Outcome& outcome : members_query_->outcomes()) {
    auto response = group::members_reply_in(outcome.response);
    // A node that still counts a removed member is behind this one, or was left behind by a forced start.
    if (!response || response->cluster != cluster_ ||
        std::ranges::any_of(response->configuration.membership.voters, is_removed)) {
      continue;
    }
    consensus::Configuration& reported = response->configuration;
    for (const consensus::MemberUrls& member : reported.member_urls) {
      reported_urls_[member.node] += member.urls + ",";
    }
    std::erase_if(reported.member_urls, [&, known = host_.member_urls()](const consensus::MemberUrls& member) {
      return !reported.membership.contains(member.node) ||
             std::ranges::count(known, member.node, &consensus::MemberUrls::node) != 0;
    });
    host_.learn_member_urls(reported.member_urls);
  }
}

}  // namespace quorate::cluster
