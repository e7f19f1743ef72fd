#include "cluster/start/second_cluster.h"

#include <algorithm>
#include <map>

#include "base/text.h"

namespace quorate::cluster {
namespace {

bool is_member(const ListedServer& server, const StartSettings& settings, const CurrentMembers& current) {
  const auto is_that_server = [&server](const CurrentMembers::Member& member) {
    return member.name == server.name || member.listed_name == server.name || has_common_url(member.urls, server.urls);
  };
  return server.name == settings.name || std::ranges::any_of(current.members, is_that_server);
}

/// True if more than half of the listed voters satisfy `counts`.
bool is_listed_majority(const StartSettings& settings, const std::function<bool(const ListedServer&)>& counts) {
  const auto voters = std::ranges::count_if(settings.listed, &ListedServer::votes);
  return 2 * std::ranges::count_if(settings.listed, [&](const ListedServer& one) { return one.votes && counts(one); }) >
         voters;
}

/// True if the responder's list or its cluster has a member at `own_urls`.
bool claims(const group::MembersReply& reply, const std::string& own_urls) {
  if (!reply.listed_urls.empty() && (is_wildcard(own_urls) || has_common_url(reply.listed_urls, own_urls))) {
    return true;
  }
  return std::ranges::any_of(reply.configuration.member_urls, [&](const consensus::MemberUrls& member) {
    return reply.configuration.membership.contains(member.node) && has_common_url(member.urls, own_urls);
  });
}

/// Standalone servers have no address of their own, so they all derive the same ids. This tells two of them apart: the
/// responder has the id of our only member at the address of another listed server.
bool has_twin(const group::MembersReply& reply, const CurrentMembers& current,
              const std::vector<std::string>& strangers) {
  const auto is_twin = [&](const consensus::MemberUrls& member) {
    return current.find(member.node) != nullptr && std::ranges::count(strangers, group::address_of(member)) > 0;
  };
  return current.members.size() == 1 && std::ranges::any_of(reply.configuration.member_urls, is_twin);
}

std::string advice_to_rejoin(const StartSettings& settings) {
  return settings.source == MemberSource::server_list
             ? "move the folder `quorate` out of this server's dataDir, and start it with all server.N lines"
             : "move this directory away, and replace this member: docs/operating/membership.md#replacing-a-member";
}

std::unexpected<Error> second_cluster_error(const StartSettings& settings, const std::vector<std::string>& servers) {
  return fail(
      ErrorCode::foreign,
      "this member is listed with the members at " + join(servers, ", ") +
          ", but they are a second cluster, whose data differs from that in '" + settings.data_dir +
          "'. Nothing was changed. Look at their data first. To keep it: " + advice_to_rejoin(settings) +
          ". To keep this member's data instead: stop them, move their data away, and add them to this cluster");
}

}  // namespace

Error lost_data_error(const StartSettings& settings, const std::string& witness) {
  return Error{ErrorCode::foreign, "'" + settings.data_dir + "' has a cluster of this member alone, but " + witness +
                                       " has it as one of several members. So it has lost its data, or has an old copy"}
      .with_advice("put its data directory back; or " + advice_to_rejoin(settings));
}

std::vector<std::string> strangers_in(const StartSettings& settings, const CurrentMembers& current) {
  const bool may_be_stale = current.has_lost_members || (settings.joins && !current.has_always_been_alone());
  if (settings.has_fixed_members || (may_be_stale && settings.source != MemberSource::server_list)) {
    return {};
  }
  std::vector<std::string> addresses;
  for (const ListedServer& server : settings.listed) {
    if (!is_member(server, settings, current)) {
      addresses.push_back(group::address_of({NodeId(), server.urls}));
    }
  }
  return addresses;
}

Status check_no_second_cluster(const StartSettings& settings, ClusterId cluster, const CurrentMembers& current,
                               std::span<const PeerReport> reports) {
  const std::vector<std::string> strangers = strangers_in(settings, current);
  const std::string own_urls = urls_of(settings.listed, settings.name);
  const bool is_majority =
      is_listed_majority(settings, [&](const ListedServer& server) { return is_member(server, settings, current); });
  std::map<ClusterId, std::vector<std::string>> clusters;
  for (const PeerReport& report : reports) {
    if (!report.reply || std::ranges::count(strangers, report.address) == 0 || !claims(*report.reply, own_urls)) {
      continue;
    }
    if (report.reply->cluster == cluster && !has_twin(*report.reply, current, strangers)) {
      continue;
    }
    std::vector<std::string>& servers = clusters[report.reply->cluster];
    servers.push_back(display_address(report.address));
    const std::size_t voters = report.reply->configuration.membership.voters.size();
    const bool can_serve = voters > 0 && 2 * servers.size() > voters;
    if (can_serve && (voters > 1 || !is_majority)) {
      return second_cluster_error(settings, servers);
    }
  }
  return {};
}

Status check_may_serve_alone(const StartSettings& settings, const CurrentMembers& current,
                             std::span<const PeerReport> reports) {
  if (settings.source != MemberSource::server_list || current.members.size() > 1 || current.has_lost_members) {
    return {};
  }
  const auto is_ours = [&](const ListedServer& server) {
    const auto report = std::ranges::find(reports, group::address_of({NodeId(), server.urls}), &PeerReport::address);
    const bool is_empty =
        report != reports.end() && report->reply && report->reply->join_status == group::JoinStatus::no_data;
    return is_empty || is_member(server, settings, current);
  };
  if (is_listed_majority(settings, is_ours)) {
    return {};
  }
  ServerList others = settings.listed;
  std::erase_if(others, is_ours);
  return fail(ErrorCode::busy,
              "this server has run standalone, and " + join(others, ", ", &ListedServer::name) +
                  " could be an ensemble with other data",
              "start them, so that this server can ask them; or delete the lines of servers that do not exist");
}

}  // namespace quorate::cluster
