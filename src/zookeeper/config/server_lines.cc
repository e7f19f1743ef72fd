#include "zookeeper/config/server_lines.h"

#include <algorithm>
#include <charconv>

#include "base/text.h"
#include "zookeeper/config/setting_parsers.h"

namespace quorate::zookeeper {
namespace {

constexpr const char* kAnyHost = "0.0.0.0";

/// Removes everything up to and including `separator` from `text`, and returns the part before the separator.
std::string_view take_part(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

/// Removes "host:" or "[IPv6 address]:" from the start of `text`, and returns the host without brackets.
std::string_view take_host(std::string_view& text) {
  if (!text.starts_with('[')) {
    return take_part(text, ':');
  }
  text.remove_prefix(1);
  const std::string_view host = take_part(text, ']');
  text.remove_prefix(text.starts_with(':') ? 1 : 0);
  return host;
}

std::optional<std::uint16_t> parse_port(std::string_view digits) {
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), port);
  return error == std::errc() && end == digits.end() && port != 0 ? std::optional(port) : std::nullopt;
}

}  // namespace

Result<ZookeeperServer> parse_zookeeper_server(std::string_view key, std::string_view value) {
  const std::string line = std::string(key) + "=" + std::string(value);
  const auto malformed = [&line] {
    return fail(ErrorCode::invalid,
                line + ": must have the form server.1=HOST:2888:3888 or server.1=HOST:2888:3888;2181");
  };
  ZookeeperServer server;
  const std::string_view number = key.substr(key.find('.') + 1);
  if (std::from_chars(number.begin(), number.end(), server.id).ptr != number.end() || number.empty()) {
    return malformed();
  }
  std::string_view addresses = take_part(value, ';');
  while (!addresses.empty()) {
    std::string_view address = take_part(addresses, '|');
    const std::string_view host = take_host(address);
    const std::optional<std::uint16_t> quorum_port = parse_port(take_part(address, ':'));
    const std::optional<std::uint16_t> election_port = parse_port(take_part(address, ':'));
    const bool is_observer = equals_ignore_case(address, "observer");
    if (host.empty() || !quorum_port || !election_port ||
        (!address.empty() && !is_observer && !equals_ignore_case(address, "participant"))) {
      return malformed();
    }
    server.votes &= !is_observer;
    server.peer_urls.push_back({"http", std::string(host), *quorum_port});
    server.election_port = *election_port;
  }
  for (const auto& [scheme, url] : {std::pair("http", &server.clients), std::pair("https", &server.secure_clients)}) {
    std::string_view clients = take_part(value, ';');
    if (clients.empty()) {
      continue;
    }
    const std::string_view host = clients.find(':') == std::string_view::npos ? kAnyHost : take_host(clients);
    const std::optional<std::uint16_t> port = parse_port(clients);
    if (!port) {
      return malformed();
    }
    *url = server::Url{scheme, std::string(host), *port};
  }
  return server.peer_urls.empty() || !value.empty() ? malformed() : Result<ZookeeperServer>(std::move(server));
}

}  // namespace quorate::zookeeper
