#include "cluster/start/start_facts.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "env/transport.h"

namespace quorate::cluster {
namespace {

Result<group::MembersReply> decode_reply(const Result<Buffer>& response) {
  QUORATE_TRY(response);
  codec::UnknownField unknown;
  std::optional<group::MembersReply> reply = group::decode_members_reply(response->view(), &unknown);
  if (reply) {
    return std::move(*reply);
  }
  if (unknown.is_present()) {
    return fail(ErrorCode::io, "sent a member list with " + unknown.text());
  }
  return fail(ErrorCode::io, "did not respond like a Quorate node");
}

}  // namespace

bool StartSettings::lists_only_itself() const {
  return std::ranges::all_of(listed, [this](const ListedServer& server) { return server.name == name; });
}

const CurrentMembers::Member* CurrentMembers::find(NodeId id) const {
  const auto found = std::ranges::find(members, id, &Member::id);
  return found == members.end() ? nullptr : &*found;
}

std::vector<consensus::MemberUrls> CurrentMembers::urls() const {
  std::vector<consensus::MemberUrls> known;
  for (const Member& member : members) {
    if (!member.urls.empty()) {
      known.push_back({member.id, member.urls});
    }
  }
  return known;
}

std::string display_address(std::string_view address) {
  return std::string(address.substr(address.starts_with(env::kTlsPrefix) ? env::kTlsPrefix.size() : 0));
}

std::vector<PeerReport> read_reports(std::span<const peer::MembersQuery::Outcome> outcomes, std::string_view own_name,
                                     const NameAt& name_at) {
  std::vector<PeerReport> reports;
  for (const peer::MembersQuery::Outcome& outcome : outcomes) {
    PeerReport report{outcome.address, decode_reply(outcome.response)};
    if (report.reply) {
      report.identity = joined_identity(*report.reply, own_name, name_at);
    }
    reports.push_back(std::move(report));
  }
  return reports;
}

CurrentMembers current_members(const ClusterIdentity& first, const consensus::Membership& logged,
                               std::span<const consensus::MemberUrls> urls) {
  CurrentMembers current{.self = first.self};
  for (const NodeId id : logged.all_nodes()) {
    current.members.push_back({.id = id, .votes = logged.is_voter(id)});
  }
  for (const MemberIdentity& member : first.members) {
    if (logged.voters.empty()) {
      current.members.push_back({.id = member.id, .votes = member.votes});
    } else if (!logged.contains(member.id)) {
      current.has_lost_members = true;
    }
  }
  for (CurrentMembers::Member& member : current.members) {
    for (const consensus::MemberUrls& changed : urls) {
      if (changed.node == member.id) {
        member.urls = changed.urls;
      }
    }
  }
  return current;
}

CurrentMembers current_members(const ClusterIdentity& first, const service::ClusterMembers& stored) {
  std::vector<consensus::MemberUrls> urls = first.member_urls();
  std::ranges::move(stored.urls(), std::back_inserter(urls));
  CurrentMembers current = current_members(first, stored.status().membership, urls);
  for (CurrentMembers::Member& member : current.members) {
    member.name = stored.published_name(member.id).value_or("");
  }
  const auto is_former = [&current](NodeId id) { return current.find(id) == nullptr; };
  current.has_lost_members = current.has_lost_members || std::ranges::any_of(stored.all_ids(), is_former);
  return current;
}

}  // namespace quorate::cluster
