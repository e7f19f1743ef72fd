#include "zookeeper/hosting/server_info.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <optional>

#include <sys/resource.h>
#include <sys/utsname.h>

#include "env/address.h"
#include "server/metrics/open_descriptors.h"
#include "zookeeper/config/server_lines.h"
#include "zookeeper/service/config_node_format.h"
#include "zookeeper/tree/path.h"

namespace quorate::zookeeper {
namespace {

namespace fs = std::filesystem;

/// A follower that lacks at most this many committed entries counts as synced.
constexpr std::uint64_t kMaxMissingEntries = 1000;

fs::path log_directory(const server::MemberOptions& options) {
  return options.wal_dir.empty() ? fs::path(options.data_dir) / "log" : fs::path(options.wal_dir);
}

}  // namespace

EnsembleStatus ZookeeperServerInfo::ensemble() const {
  const consensus::CoreStatus status = context_.node.host().status(group_);
  const group::Replica& replica = context_.node.host().replica(group_);
  const consensus::Membership& members = status.membership;
  EnsembleStatus ensemble{.voters = members.voters.size(),
                          .observers = members.learners.size(),
                          .votes = members.is_voter(context_.node.identity().self)};
  for (const consensus::MemberProgress& member : replica.progress()) {
    if (!replica.linked_since(member.node)) {
      continue;
    }
    ++ensemble.connected;
    if (member.match.value() + kMaxMissingEntries >= status.commit.value()) {
      ++(members.is_voter(member.node) ? ensemble.synced_followers : ensemble.synced_observers);
    }
  }
  return ensemble;
}

Ensemble ZookeeperServerInfo::servers() const {
  const std::optional<ZnodeNodeReport> config = tree_.report_node(tree::kConfigPath, "", 0);
  Ensemble present = Ensemble::parse(config ? ByteView(config->data) : ByteView());
  const bool is_written = !present.servers.empty();
  for (const std::string& line : settings_.server_lines) {
    const std::size_t equals = line.find('=');
    const auto known = parse_zookeeper_server(line.substr(0, equals), line.substr(equals + 1));
    if (!known) {
      continue;
    }
    const std::string address = known->peer_urls.front().address();
    if (!is_written) {
      present.servers.push_back(
          {known->id, address, known->votes, known->clients ? known->clients->address() : std::string()});
    }
    const auto server = std::ranges::find(present.servers, address, &EnsembleServer::address);
    if (server != present.servers.end()) {
      server->second_port = std::to_string(known->election_port);  // the election port is known only from zoo.cfg
    }
  }
  return present;
}

std::string ZookeeperServerInfo::settings() const {
  const server::MemberOptions& options = context_.member;
  const ZookeeperSettings& zookeeper = settings_;
  const auto sizes = directory_sizes();
  std::string text;
  const auto line = [&text](std::string_view key, const std::string& value) {
    text.append(key).append("=").append(value).append("\n");
  };
  const auto port = [](const std::optional<server::Url>& url) { return url ? std::to_string(url->port) : "-1"; };
  line("clientPort", port(settings_.listen));
  line("secureClientPort", port(settings_.secure_listen));
  line("dataDir", options.data_dir);
  line("dataDirSize", std::to_string(sizes.data_bytes));
  line("dataLogDir", log_directory(options).string());
  line("dataLogSize", std::to_string(sizes.log_bytes));
  line("tickTime", std::to_string(zookeeper.tick_time.count()));
  line("maxClientCnxns", std::to_string(settings_.connections_per_address));
  line("minSessionTimeout", std::to_string(zookeeper.min_session_timeout.count()));
  line("maxSessionTimeout", std::to_string(zookeeper.max_session_timeout.count()));
  line("clientPortListenBacklog", "-1");
  line("serverId", std::to_string(zookeeper.own_id));
  if (const Ensemble present = servers(); present.servers.size() > 1) {
    if (!zookeeper.server_lines.empty()) {
      line("initLimit", zookeeper.init_limit);
      line("syncLimit", zookeeper.sync_limit);
      line("electionAlg", "3");
      line("electionPort", std::to_string(zookeeper.election_port));
    }
    line("quorumPort", std::to_string(options.advertise_peer_urls.front().port));
    line("peerType", ensemble().votes ? "0" : "1");
    text += "membership: \n" + present.text();
  }
  return text;
}

std::string ZookeeperServerInfo::environment() const {
  utsname system{};
  ::uname(&system);
  const auto variable = [](const char* name) {
    const char* const value = std::getenv(name);
    return std::string(value == nullptr ? "" : value);
  };
  std::error_code ignored;
  return "host.name=" + std::string(system.nodename) + "\nos.name=" + system.sysname + "\nos.arch=" + system.machine +
         "\nos.version=" + system.release + "\nuser.name=" + variable("USER") + "\nuser.home=" + variable("HOME") +
         "\nuser.dir=" + fs::current_path(ignored).string() + "\n";
}

std::string ZookeeperServerInfo::system_properties() const {
  constexpr std::string_view kHostName = "host.name=";  // in environment(), but not a Java system property
  std::string lines = environment();
  lines.erase(0, lines.starts_with(kHostName) ? lines.find('\n') + 1 : 0);
  for (const std::string& property : settings_.java_properties) {
    lines += property + "\n";
  }
  return lines;
}

DirectorySizes ZookeeperServerInfo::directory_sizes() const {
  return {.data_bytes = context_.node.environment().records.size_bytes(),
          .log_bytes = context_.node.host().log_stats().live_segments * context_.node.options().host.log.segment_bytes};
}

NodeTimes ZookeeperServerInfo::times() const {
  NodeTimes times{.log_syncs = context_.resources.files->write_times().syncs,
                  .flushes = context_.node.host().flush_times(),
                  .commits = context_.node.host().put_stages(group_).commit_times()};
  times.recovery.add(recovery_);
  return times;
}

AdminInfo ZookeeperServerInfo::admin() const {
  const consensus::CoreStatus status = context_.node.host().status(group_);
  AdminInfo info{.own_id = settings_.own_id, .votes = status.membership.is_voter(context_.node.identity().self)};
  for (const std::string& line : settings_.server_lines) {
    info.server_lines += line + "\n";
  }
  for (const EnsembleServer& server : servers().servers) {
    info.servers.push_back({.id = server.id,
                            .address = server.address,
                            .election = election_address(server),
                            .clients = server.clients,
                            .votes = server.is_voter});
  }
  for (const consensus::MemberUrls& member : context_.node.host().replica(group_).member_urls()) {
    const std::string address = member_address(member.urls);
    const auto server = std::ranges::find(info.servers, address, &AdminInfo::Server::address);
    if (server != info.servers.end()) {
      server->votes = status.membership.is_voter(member.node);  // the server may have just been promoted to voter
      info.own_id = member.node == context_.node.identity().self ? server->id : info.own_id;
    }
    if (member.node == status.leader) {
      info.leader_ip = env::host_of(address);
      info.leader_id = server == info.servers.end() ? -1 : static_cast<std::int64_t>(server->id);
    }
  }
  add_observers(info, status);
  const auto self = std::ranges::find(info.servers, info.own_id, &AdminInfo::Server::id);
  if (self != info.servers.end() && self->clients.empty() && settings_.listen) {
    // If the server lines have no client addresses, show only this server's address, as ZooKeeper does.
    self->clients = settings_.listen->address();
  }
  return info;
}

void ZookeeperServerInfo::add_observers(AdminInfo& info, const consensus::CoreStatus& status) const {
  const group::Replica& replica = context_.node.host().replica(group_);
  const posix::EventLoop& clock = *context_.resources.loop;
  const std::vector<consensus::MemberUrls> urls = replica.member_urls();
  for (const consensus::MemberProgress& member : replica.progress()) {
    const std::optional<Instant> linked = replica.linked_since(member.node);
    const auto known = std::ranges::find(urls, member.node, &consensus::MemberUrls::node);
    if (status.membership.is_voter(member.node) || !linked || known == urls.end()) {
      continue;
    }
    const std::string address = member_address(known->urls);
    const auto server = std::ranges::find(info.servers, address, &AdminInfo::Server::address);
    const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(clock.now() - *linked);
    info.observers.push_back({.id = server == info.servers.end() ? 0 : server->id,
                              .address = address,
                              .connected_ms = clock.wall().unix_ms - age.count(),
                              .missing_entries = status.last.value() - std::min(status.last, member.match).value()});
  }
}

DescriptorCounts ZookeeperServerInfo::descriptors() const {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  return {.open = server::count_open_descriptors(), .limit = limit.rlim_cur};
}

}  // namespace quorate::zookeeper
