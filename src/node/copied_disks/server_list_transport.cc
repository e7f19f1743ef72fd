#include "node/copied_disks/server_list_transport.h"

#include <algorithm>

namespace quorate::node {
namespace {

std::string listed_address(const cluster::ListedServer& server) { return group::address_of({NodeId(), server.urls}); }

}  // namespace

std::vector<std::string> ServerListTransport::candidates_for(std::string_view address) {
  const cluster::ServerList& list = others();
  const std::vector<consensus::MemberUrls> members = node_.host().member_urls();
  const service::PublishedMembers published = node_.member_sync().published();
  const auto line_of = [&](const consensus::MemberUrls& member) {
    const auto known = published.find(member.node);
    const cluster::ListedServer* const named =
        known == published.end() ? nullptr : cluster::find_by_name(list, known->second.name);
    return named != nullptr || member.node == node_.identity().self ? named : cluster::find_by_url(list, member.urls);
  };
  std::vector<std::string> candidates;
  const auto add = [&candidates](std::string_view one) {
    if (std::ranges::find(candidates, one) == candidates.end()) {
      candidates.emplace_back(one);
    }
  };
  bool is_stored = false;
  for (const consensus::MemberUrls& member : members) {
    if (member.node == node_.identity().self || group::address_of(member) != address) {
      continue;
    }
    is_stored = true;
    if (const cluster::ListedServer* const line = line_of(member)) {
      // Prefer the stored URL if it matches the list entry, because it also says whether the member uses TLS.
      const bool is_same =
          cluster::has_common_url(line->urls, std::string_view(member.urls).substr(0, member.urls.find(',')));
      add(is_same ? std::string(address) : listed_address(*line));
    } else if (!published.contains(member.node)) {
      // After a crash, the member's name may exist only in log entries that cannot be applied until a leader is
      // elected. So try every unmatched list entry; the handshake shows which one is right.
      for (const cluster::ListedServer& server : list) {
        if (std::ranges::find(members, &server, line_of) == members.end()) {
          add(listed_address(server));
        }
      }
    }
  }
  // If membership changes come from clients rather than from the server list, the list may be stale, so also try the
  // stored address. Do that only if the list still has one of the cluster's original addresses. Otherwise this disk may
  // have been cloned into another environment, and must not connect to the original cluster.
  // Members that have left an authoritative list need links to each other until they are removed.
  const cluster::AutoJoinConfig& config = *node_.options().auto_join;
  const bool is_only_listed = !is_stored && std::ranges::find(list, address, listed_address) != list.end();
  const auto has_left_list = [&] {
    return config.is_authoritative && is_stored && candidates.empty() && has_stored_address(members);
  };
  const auto may_list_be_stale = [&] { return !config.list_decides_addresses && has_first_address(); };
  if (is_only_listed || may_list_be_stale() || has_left_list()) {
    add(address);
  }
  return candidates;
}

/// Returns the server list without this server. It is cached, because links that are down retry many times a second.
const cluster::ServerList& ServerListTransport::others() {
  const NodeContext& context = node_.context();
  if (context.clock.now() >= read_again_at_) {
    read_again_at_ = context.clock.now() + context.election_timeout;
    others_ = node_.options().auto_join->read_list();
    std::erase_if(others_,
                  [this](const cluster::ListedServer& one) { return one.name == node_.options().published.name; });
  }
  return others_;
}

bool ServerListTransport::has_first_address() {
  return std::ranges::any_of(node_.identity().member_urls(), [this](const consensus::MemberUrls& member) {
    return cluster::find_by_url(others(), member.urls) != nullptr;
  });
}

bool ServerListTransport::has_stored_address(const std::vector<consensus::MemberUrls>& members) const {
  const auto own = std::ranges::find(members, node_.identity().self, &consensus::MemberUrls::node);
  return own != members.end() && cluster::has_common_url(own->urls, node_.options().auto_join->own_urls);
}

bool ServerListTransport::has_only_new_addresses() {
  const std::vector<consensus::MemberUrls> members = node_.member_sync().members().urls();
  if (members.size() <= 1 || members.size() > others().size() + 1) {
    return false;
  }
  return !has_first_address() && std::ranges::none_of(members, [this](const auto& one) {
    return cluster::find_by_url(others(), one.urls) != nullptr;
  });
}

}  // namespace quorate::node
