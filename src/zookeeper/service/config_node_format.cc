#include "zookeeper/service/config_node_format.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/text.h"
#include "env/address.h"

namespace quorate::zookeeper {
namespace {

constexpr std::string_view kServer = "server.";
constexpr std::string_view kGroup = "group.";
constexpr std::string_view kWeight = "weight.";
constexpr std::string_view kVersion = "version=";
constexpr std::string_view kVoter = "participant";
constexpr int kHexadecimal = 16;

/// Splits `text` at the last `separator`. Returns the part after it, and leaves the part before it in `text`.
std::string_view take_last(std::string_view& text, char separator) {
  const std::size_t at = text.rfind(separator);
  const std::string_view last = at == std::string_view::npos ? std::string_view() : text.substr(at + 1);
  text = text.substr(0, at == std::string_view::npos ? 0 : at);
  return last;
}

std::string next_port(std::string_view address) {
  constexpr std::uint32_t kHighestPort = 65'535;
  const std::uint32_t port = parse_number<std::uint32_t>(env::port_of(address)).value_or(0);
  return std::to_string(port < kHighestPort ? port + 1 : port - 1);
}

std::string second_port_of(const EnsembleServer& server) {
  return server.second_port.empty() ? next_port(server.address) : server.second_port;
}

std::optional<EnsembleServer> server_in(std::string_view line) {
  const std::size_t equals = line.find('=');
  if (!line.starts_with(kServer) || equals == std::string_view::npos) {
    return std::nullopt;
  }
  const std::optional<std::uint64_t> id =
      parse_number<std::uint64_t>(line.substr(kServer.size(), equals - kServer.size()));
  std::string_view rest = line.substr(equals + 1);
  const std::string_view clients = rest.contains(';') ? take_last(rest, ';') : std::string_view();
  const bool is_voter = take_last(rest, ':') == kVoter;
  const std::string_view second_port = take_last(rest, ':');
  if (!id || rest.empty()) {
    return std::nullopt;
  }
  return EnsembleServer{*id, std::string(rest), is_voter, std::string(clients),
                        std::string(second_port == next_port(rest) ? "" : second_port)};
}

/// Groups and weights by server, from "group.<group>=<id>:<id>" and "weight.<id>=<weight>".
struct Weights {
  std::map<std::uint64_t, std::uint64_t> groups;
  std::map<std::uint64_t, std::uint32_t> weights;

  void read(std::string_view line) {
    std::string_view key = line.substr(0, line.find('='));
    std::string_view value = line.substr(std::min(line.size(), key.size() + 1));
    const std::optional<std::uint64_t> number = parse_number<std::uint64_t>(take_last(key, '.'));
    if (number && line.starts_with(kWeight)) {
      weights[*number] = parse_number<std::uint32_t>(value).value_or(0);
    }
    while (number && line.starts_with(kGroup) && !value.empty()) {
      const std::string_view id = value.substr(value.rfind(':') + 1);
      if (const std::optional<std::uint64_t> server = parse_number<std::uint64_t>(id)) {
        groups[*server] = *number;
      }
      value.remove_suffix(std::min(value.size(), id.size() + 1));
    }
  }
};

}  // namespace

Ensemble Ensemble::parse(ByteView text) {
  Ensemble ensemble;
  Weights known;
  for (const std::string_view line : split(text, '\n')) {
    if (line.starts_with(kVersion)) {
      ensemble.version = parse_number<std::int64_t>(line.substr(kVersion.size()), kHexadecimal).value_or(0);
    } else if (std::optional<EnsembleServer> server = server_in(line)) {
      ensemble.servers.push_back(*std::move(server));
    } else {
      known.read(line);
    }
  }
  for (EnsembleServer& server : ensemble.servers) {
    server.group = known.groups[server.id];
    server.weight = known.weights[server.id];
  }
  std::ranges::sort(ensemble.servers, {}, &EnsembleServer::id);
  return ensemble;
}

std::string Ensemble::text() const {
  std::string text;
  std::map<std::uint64_t, std::string> groups;
  std::string weights;
  for (const EnsembleServer& server : servers) {
    text += std::string(kServer) + std::to_string(server.id) + "=" + server.address + ":" + second_port_of(server) +
            ":" + (server.is_voter ? std::string(kVoter) : "observer") +
            (server.clients.empty() ? "" : ";" + server.clients) + "\n";
    if (server.weight != 0) {
      std::string& ids = groups[server.group];
      ids += (ids.empty() ? "" : ":") + std::to_string(server.id);
      weights += std::string(kWeight) + std::to_string(server.id) + "=" + std::to_string(server.weight) + "\n";
    }
  }
  for (const auto& [group, ids] : groups) {
    text += std::string(kGroup) + std::to_string(group) + "=" + ids + "\n";
  }
  text += weights;
  std::array<char, 2 * sizeof version> digits{};
  const char* const end = std::to_chars(digits.data(), digits.data() + digits.size(), version, kHexadecimal).ptr;
  return text + std::string(kVersion) + std::string(std::as_const(digits).data(), end);
}

std::string election_address(const EnsembleServer& server) {
  const std::uint16_t port = parse_number<std::uint16_t>(second_port_of(server)).value_or(0);
  return env::Address{std::string(env::host_of(server.address)), port}.text();
}

std::string member_address(std::string_view urls) {
  return std::string(env::without_scheme(urls.substr(0, urls.find(','))));
}

std::vector<EnsembleServer> keep_known(const Ensemble& known, std::span<const EnsembleMember> members) {
  std::set<std::uint64_t> taken;
  for (const EnsembleMember& member : members) {
    if (member.id) {
      taken.insert(*member.id);
    }
  }
  std::vector<EnsembleServer> servers;
  std::vector<std::size_t> without_id;
  for (const EnsembleMember& member : members) {
    const auto before = std::ranges::find(known.servers, member.address, &EnsembleServer::address);
    const bool is_known = before != known.servers.end();
    EnsembleServer& server = servers.emplace_back(is_known ? *before : EnsembleServer{.address = member.address});
    server.is_voter = member.is_voter;
    server.group = member.group;
    server.weight = member.weight;
    server.id = member.id.value_or(server.id);
    if (!member.id && (!is_known || !taken.insert(server.id).second)) {
      without_id.push_back(servers.size() - 1);
    }
  }
  std::uint64_t free = 1;
  for (const std::size_t place : without_id) {
    while (!taken.insert(free).second) {
      ++free;
    }
    servers[place].id = free;
  }
  std::ranges::sort(servers, {}, &EnsembleServer::id);
  return servers;
}

}  // namespace quorate::zookeeper
