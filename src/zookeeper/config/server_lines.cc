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

/// Parses "host:port" or "port". The port must not be 0.
std::optional<server::Url> url_at(const char* scheme, std::string_view text) {
  const std::optional<std::uint16_t> port = parse_number<std::uint16_t>(text);
  const env::Address address =
      port ? env::Address{kAnyHost, *port} : env::Address::parse(text).value_or(env::Address());
  return address.port == 0 ? std::nullopt : std::optional(server::Url{scheme, address.host, address.port});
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
    const std::string_view quorum = env::leading_address(address);
    address.remove_prefix(std::min(quorum.size() + 1, address.size()));
    const std::optional<server::Url> peer_url = url_at("http", quorum);
    server.election_port = parse_number<std::uint16_t>(take_part(address, ':')).value_or(0);
    const bool is_observer = equals_ignore_case(address, "observer");
    if (!peer_url || peer_url->host.empty() || server.election_port == 0) {
      return malformed();
    }
    const bool has_unknown_role = !address.empty() && !is_observer && !equals_ignore_case(address, "participant");
    if (has_unknown_role) {
      return malformed();
    }
    server.votes &= !is_observer;
    server.peer_urls.push_back(*peer_url);
  }
  for (const auto& [scheme, url] : {std::pair("http", &server.clients), std::pair("https", &server.secure_clients)}) {
    const std::string_view clients = take_part(value, ';');
    *url = url_at(scheme, clients);
    if (!clients.empty() && !*url) {
      return malformed();
    }
  }
  return server.peer_urls.empty() || !value.empty() ? malformed() : Result<ZookeeperServer>(std::move(server));
}

}  // namespace quorate::zookeeper
