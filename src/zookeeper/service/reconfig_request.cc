#include "zookeeper/service/reconfig_request.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "consensus/contract/membership_codec.h"
#include "env/address.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper {
namespace {

/// Calls `visit` for each non-empty part, with surrounding whitespace trimmed.
template <class Visit>
void for_each_part(std::string_view text, std::string_view separators, const Visit& visit) {
  while (!text.empty()) {
    std::string_view part = text.substr(0, text.find_first_of(separators));
    text.remove_prefix(std::min(text.size(), part.size() + 1));
    part = trim(part, " \r\t");
    if (!part.empty()) {
      visit(part);
    }
  }
}

bool has_host_and_port(std::string_view text) { return env::Address::parse(text) && !env::host_of(text).empty(); }

/// server.<id>=<host>:<port>:<port>[:participant|:observer];[<host>:]<port>
std::optional<EnsembleServer> parse_server(std::string_view line) {
  constexpr std::string_view kName = "server.";
  const std::size_t equals = line.find('=');
  const std::size_t semicolon = line.rfind(';');
  const bool lacks_separator = equals == std::string_view::npos || semicolon == std::string_view::npos;
  if (!line.starts_with(kName) || lacks_separator || semicolon < equals) {
    return std::nullopt;
  }
  const auto id = parse_number<std::uint64_t>(line.substr(kName.size(), equals - kName.size()));
  std::string clients(line.substr(semicolon + 1));
  clients.insert(0, clients.contains(':') ? "" : "0.0.0.0:");
  std::string_view rest = line.substr(equals + 1, semicolon - equals - 1);
  EnsembleServer server{.id = id.value_or(0), .address = {}, .is_voter = true, .clients = clients};
  for (const std::string_view role : {":participant", ":observer"}) {
    if (rest.ends_with(role)) {
      rest.remove_suffix(role.size());
      server.is_voter = role == ":participant";
    }
  }
  server.address = env::leading_address(rest);
  const auto second = parse_number<std::uint16_t>(env::port_of(rest.substr(server.address.size())));
  if (!id || !second) {
    return std::nullopt;
  }
  if (!has_host_and_port(server.address) || !has_host_and_port(clients)) {
    return std::nullopt;
  }
  // Normalize the server's line by formatting and parsing it, so that the result is the same as on every other server.
  server.second_port = std::to_string(*second);
  return Ensemble::parse(Ensemble{{server}}.text()).servers.at(0);
}

const PresentMember* find_member(std::span<const PresentMember> members, std::string_view address) {
  const auto found = std::ranges::find_if(
      members, [address](const PresentMember& one) { return member_address(one.urls) == address; });
  return found == members.end() ? nullptr : &*found;
}

bool is_leaving(const ReconfigRequest& request, std::uint64_t id) {
  bool is_named = false;
  for_each_part(request.leaving, ",",
                [&](std::string_view part) { is_named |= parse_number<std::uint64_t>(part) == id; });
  return is_named;
}

/// True if a majority of the voters are running and not in `moved`.
bool majority_stays(std::span<const PresentMember> members, const std::vector<NodeId>& moved) {
  const auto voters = std::ranges::count(members, true, &PresentMember::will_vote);
  const auto staying = std::ranges::count_if(members, [&moved](const PresentMember& one) {
    return one.will_vote && one.is_running && std::ranges::count(moved, one.node) == 0;
  });
  return staying * 2 > voters;
}

}  // namespace

std::optional<ReconfigRequest> ReconfigRequest::decode(ByteView body) {
  tree::JuteReader in(body);
  ReconfigRequest request;
  request.joining = in.string();
  request.leaving = in.string();
  request.all = in.string();
  request.version = in.int64();
  return in.ok() ? std::optional(std::move(request)) : std::nullopt;
}

std::optional<std::vector<EnsembleServer>> wanted_servers(const ReconfigRequest& request, const Ensemble& present,
                                                          std::size_t fewest_voters) {
  std::vector<EnsembleServer> servers = request.all.empty() ? present.servers : std::vector<EnsembleServer>();
  bool is_well_formed = true;
  for_each_part(request.all.empty() ? request.leaving : "", ",", [&](std::string_view part) {
    const std::optional<std::uint64_t> id = parse_number<std::uint64_t>(part);
    is_well_formed &= id.has_value();
    std::erase_if(servers, [&](const EnsembleServer& server) { return server.id == id; });
  });
  for_each_part(request.all.empty() ? request.joining : request.all, ",\n", [&](std::string_view part) {
    if (part.starts_with("version=")) {
      return;  // the text of /zookeeper/config ends with such a line
    }
    if (servers.size() > consensus::kMaxMembers) {
      is_well_formed = false;
      return;
    }
    std::optional<EnsembleServer> server = parse_server(part);
    is_well_formed &= server.has_value();
    if (server) {
      std::erase_if(servers, [&](const EnsembleServer& one) { return one.id == server->id; });
      is_well_formed &= std::ranges::count(servers, server->address, &EnsembleServer::address) == 0;
      servers.push_back(*std::move(server));
    }
  });
  std::ranges::sort(servers, {}, &EnsembleServer::id);
  const auto voters = static_cast<std::size_t>(std::ranges::count(servers, true, &EnsembleServer::is_voter));
  return is_well_formed && voters >= fewest_voters ? std::optional(std::move(servers)) : std::nullopt;
}

std::expected<std::vector<service::MemberChange>, tree::ErrorCode> changes_to(std::span<const EnsembleServer> wanted,
                                                                              const ReconfigRequest& request,
                                                                              const Ensemble& present,
                                                                              std::span<const PresentMember> members,
                                                                              bool is_leader) {
  using Kind = service::MemberChange::Kind;
  const bool uses_tls = std::ranges::any_of(members, [](const auto& one) { return one.urls.starts_with("https:"); });
  const auto is_wanted = [wanted](std::string_view address) {
    return std::ranges::count(wanted, address, &EnsembleServer::address) != 0;
  };
  std::vector<service::MemberChange> changes;
  std::vector<NodeId> moved;
  for (const EnsembleServer& server : wanted) {
    const std::string urls = (uses_tls ? "https://" : "http://") + server.address;
    const service::MemberChange addition = {.kind = server.is_voter ? Kind::add : Kind::add_learner, .urls = urls};
    const PresentMember* member = find_member(members, server.address);
    auto before = std::ranges::find(present.servers, server.address, &EnsembleServer::address);
    // The server is both leaving and joining, so replace it with a new member.
    if (member != nullptr && is_leaving(request, server.id)) {
      changes.insert(changes.begin(), {.kind = Kind::remove, .node = member->node});
      changes.push_back(addition);
      continue;
    }
    if (member == nullptr) {
      before = std::ranges::find(present.servers, server.id, &EnsembleServer::id);
      const bool has_moved =
          before != present.servers.end() && !is_wanted(before->address) && !is_leaving(request, server.id);
      member = has_moved ? find_member(members, before->address) : nullptr;
      if (member != nullptr && !member->is_running && !is_leader) {
        return std::unexpected(tree::ErrorCode::new_config_no_quorum);
      }
      if (member == nullptr || !member->is_running) {
        changes.push_back(addition);
        continue;
      }
      changes.push_back({.kind = Kind::update, .node = member->node, .urls = urls});
      moved.push_back(member->node);
    } else if (before != present.servers.end() && !before->clients.empty() &&
               env::port_of(server.clients) != env::port_of(before->clients)) {
      return std::unexpected(tree::ErrorCode::bad_arguments);
    }
    if (before != present.servers.end() && before->is_voter && !server.is_voter) {
      return std::unexpected(tree::ErrorCode::bad_arguments);
    }
    if (server.is_voter && !member->will_vote) {  // a new voter is listed as an observer until it has caught up
      changes.push_back({.kind = Kind::promote, .node = member->node});
    }
  }
  for (const PresentMember& member : members) {
    if (!is_wanted(member_address(member.urls)) && std::ranges::count(moved, member.node) == 0) {
      changes.insert(member.is_running ? changes.end() : changes.begin(), {.kind = Kind::remove, .node = member.node});
    }
  }
  if (!moved.empty() && !majority_stays(members, moved)) {
    return std::unexpected(tree::ErrorCode::new_config_no_quorum);
  }
  return changes;
}

}  // namespace quorate::zookeeper
