#include "node/member_lookup.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/injected_bug.h"

namespace quorate::node {
namespace {

constexpr int kElectionTimeoutsBetweenLooks = 3;

}  // namespace

MemberLookup::MemberLookup(Surroundings around, ClusterId cluster, const service::ClusterMembers& members,
                           group::Host& host, env::Transport& transport, std::function<ServerList()> read_list)
    : around_(std::move(around)),
      cluster_(cluster),
      members_(members),
      host_(host),
      transport_(transport),
      read_list_(std::move(read_list)) {
  look(0);
}

void MemberLookup::look(std::uint64_t) {
  timer_.arm(around_.clock.now() + kElectionTimeoutsBetweenLooks * around_.election_timeout);
  const bool has_leader = !members_.status().leader.is_none();
  if (!std::exchange(had_leader_, has_leader) && !has_leader && !QUORATE_INJECTED_BUG(new_members_not_looked_up)) {
    ask();
  }
}

std::string MemberLookup::told_urls(NodeId member) const {
  const auto told = told_urls_.find(member);
  return told == told_urls_.end() || !members_.status().leader.is_none() ? "" : told->second;
}

void MemberLookup::ask() {
  std::set<std::string> addresses;
  for (const consensus::MemberUrls& member : host_.member_urls()) {
    if (member.node != around_.self) {
      addresses.insert(group::address_of(member));
    }
  }
  for (const ListedServer& server : read_list_ ? read_list_() : ServerList()) {
    if (!is_wildcard(server.urls)) {
      addresses.insert(group::address_of({NodeId(), server.urls}));
    }
  }
  inquiry_ = std::make_unique<peer::Inquiry>(around_.loop, around_.clock, transport_, [this] { on_told(); });
  inquiry_->ask({addresses.begin(), addresses.end()}, (kElectionTimeoutsBetweenLooks - 1) * around_.election_timeout);
}

void MemberLookup::on_told() {
  told_urls_.clear();
  for (const peer::Inquiry::Outcome& outcome : inquiry_->outcomes()) {
    auto answer = group::members_answer_in(outcome.answer);
    if (!answer || answer->cluster != cluster_) {
      continue;
    }
    consensus::Configuration& told = answer->configuration;
    for (const consensus::MemberUrls& member : told.member_urls) {
      told_urls_[member.node] += member.urls + ",";
    }
    std::erase_if(told.member_urls, [&, known = host_.member_urls()](const consensus::MemberUrls& member) {
      return !told.membership.contains(member.node) ||
             std::ranges::count(known, member.node, &consensus::MemberUrls::node) != 0;
    });
    host_.learn_member_urls(told.member_urls);
  }
}

}  // namespace quorate::node
