#include "zookeeper/hosting/dynamic_file.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "env/address.h"
#include "env/posix/file_replacement.h"
#include "env/posix/input/text_file.h"
#include "zookeeper/config/java_properties.h"
#include "zookeeper/config/server_lines.h"
#include "zookeeper/config/setting_parsers.h"
#include "zookeeper/tree/path.h"

namespace quorate::zookeeper {
namespace {

constexpr Duration kDynamicFileInterval = std::chrono::milliseconds(200);

/// Returns the `value` of a server.N line with the role of each address set: participant if `votes`, else observer.
std::string with_role(std::string_view value, bool votes) {
  const std::string_view clients = value.substr(std::min(value.find(';'), value.size()));
  std::string_view addresses = value.substr(0, value.size() - clients.size());
  std::string text;
  while (!addresses.empty()) {
    std::string_view address = addresses.substr(0, addresses.find('|'));
    addresses.remove_prefix(std::min(addresses.size(), address.size() + 1));
    const bool has_role = address.back() > '9';
    address = has_role ? address.substr(0, address.rfind(':')) : address;
    text += (text.empty() ? "" : "|") + std::string(address) + (votes ? ":participant" : ":observer");
  }
  return text + std::string(clients);
}

}  // namespace

std::string with_servers(std::string_view file, const Ensemble& before, const Ensemble& now, std::uint64_t own_id) {
  const auto key_of = [](const EnsembleServer& server) { return "server." + std::to_string(server.id); };
  const Properties lines = parse_properties(file);
  Properties after = lines;
  for (const EnsembleServer& server : before.servers) {
    if (server.id != own_id) {
      after.erase(key_of(server));
    }
  }
  const auto has_line = [&](const EnsembleServer& server) {
    const auto line = lines.find(key_of(server));
    return line != lines.end() && env::leading_address(line->second) == server.address;
  };
  const auto has_other_address = [&](const EnsembleServer& server) {
    const auto line = lines.find(key_of(server));
    return line != lines.end() && !has_line(server) &&
           !env::is_wildcard(env::host_of(env::leading_address(line->second)));
  };
  // Add missing server lines only if the file and /zookeeper/config describe the same ensemble: the tree may have been
  // copied from another ensemble, whose servers must not be written to the file. A single matching line is not enough,
  // because that server may have moved from one ensemble to the other.
  const bool is_same_ensemble =
      std::ranges::any_of(now.servers, has_line) && std::ranges::none_of(now.servers, has_other_address);
  for (const EnsembleServer& server : now.servers) {
    const std::string key = key_of(server);
    const bool has_joined =
        !before.servers.empty() && std::ranges::count(before.servers, server.id, &EnsembleServer::id) == 0;
    if (!lines.contains(key) && !is_same_ensemble && !has_joined) {
      continue;
    }
    std::string value = server.address + ":" + std::string(env::port_of(election_address(server))) +
                        (server.clients.empty() ? "" : ";" + server.clients);
    if (const auto line = lines.find(key); line != lines.end()) {
      const Result<ZookeeperServer> known = parse_zookeeper_server(key, line->second);
      const auto earlier = std::ranges::find(before.servers, server.id, &EnsembleServer::id);
      const bool has_moved =
          server.id != own_id && earlier != before.servers.end() && earlier->address != server.address;
      if (known && (!has_moved || known->peer_urls.front().address() == server.address)) {
        value = line->second;
      }
    }
    after[key] = with_role(value, server.is_voter);
  }
  if (after == lines) {
    return std::string(file);
  }
  std::string text;
  for (const auto& [key, value] : after) {
    text += key + "=" + value + "\n";
  }
  return text;
}

DynamicFile::DynamicFile(const ZookeeperSettings& settings, const ZnodeService& tree, posix::EventLoop& loop,
                         server::EventLog& log)
    : settings_(settings), tree_(tree), loop_(loop), log_(log) {
  compare(0);
}

/// Polls /zookeeper/config, and rewrites the file if the znode has changed. Does nothing while the server is catching
/// up, because it then replays old server lists.
void DynamicFile::compare(std::uint64_t) {
  timer_.arm(loop_.now() + kDynamicFileInterval);
  const std::optional<ZnodeNodeReport> config = tree_.report_node(tree::kConfigPath, "", 0);
  if (!config || config->data == written_ || !tree_.stats().is_serving) {
    return;
  }
  const Ensemble before = Ensemble::parse(std::exchange(written_, config->data));
  const Ensemble now = Ensemble::parse(written_);
  if (const Status done = now.servers.empty() ? Status() : write(before, now); !done) {
    log_.warn("cannot update the dynamic configuration file",
              {{"error", done.error().text},
               {"next", "make its directory writable for this server; until then, edit the file after each reconfig"}});
  }
}

Status DynamicFile::write(const Ensemble& before, const Ensemble& now) const {
  const std::string& path = settings_.dynamic_file;
  const Result<std::string> present = posix::read_text_file(path);
  QUORATE_TRY(present);
  const std::string text = with_servers(*present, before, now, settings_.own_id);
  if (text == *present) {
    return {};
  }
  return posix::replace_file(path, text, {.suffix = ".tmp", .mode = 0666});
}

}  // namespace quorate::zookeeper
