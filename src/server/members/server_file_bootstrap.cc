#include "server/members/server_file_bootstrap.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <utility>

#include "base/text.h"
#include "cluster/discovery/bootstrap.h"
#include "cluster/discovery/forcing_order.h"
#include "env/posix/file_replacement.h"
#include "env/posix/loop.h"
#include "env/posix/tcp_transport.h"
#include "server/listen/tls_setup.h"
#include "server/members/peer_queries.h"

namespace quorate::server {
namespace {

constexpr std::string_view kRemovedSuffix = ".removed-";  // followed by the member id
constexpr char kRefusedOrdersFile[] = "/refused_orders";

/// Runs a cluster::Bootstrap on its own loop until it has a result. If this server was removed from the cluster,
/// `removed` is its former id, and `known` are the members that it had stored then.
Result<cluster::BootstrapResult> query_other_servers(const ServerOptions& own, NodeId removed,
                                                     service::StoredUrls known, EventLog& log) {
  const MemberOptions& options = own.member;
  Result<std::unique_ptr<posix::EventLoop>> made = posix::EventLoop::make();
  QUORATE_TRY(made);
  posix::EventLoop& loop = **made;
  posix::TcpTransport transport(loop);
  const Result<std::unique_ptr<tls::TlsTransport>> tls = add_tls_to_join(own.peers, loop, transport);
  QUORATE_TRY(tls);
  cluster::ServerList servers = server_list_of(options.initial_cluster);
  for (cluster::ListedServer& server : read_server_list(options)) {  // reconfig may have added servers
    if (cluster::find_by_name(servers, server.name) == nullptr) {
      servers.push_back(std::move(server));
    }
  }
  cluster::BootstrapResult bootstrap_result;
  cluster::Bootstrap bootstrap({removed, std::chrono::milliseconds(own.replication.election_ms), loop, loop,
                                [&log](const node::Notice& notice) { log.log_notice(notice); }},
                               options.name, std::move(servers), std::move(known), **tls,
                               [&](cluster::BootstrapResult found) {
                                 bootstrap_result = std::move(found);
                                 loop.stop();
                               });
  if (options.server_file->is_authoritative) {
    bootstrap.use_authoritative_list([&options] { return read_server_list(options); });
  }
  for (const Url& url : own.peers.listen_urls) {
    const bool has_certificate =
        !url.is_secure() || own.peers.tls.settings.has_certificate();  // false with auto-TLS: no certificate exists yet
    if (has_certificate && removed.is_none()) {
      QUORATE_TRY((*tls)->listen(url.transport_address(), bootstrap));
    }
  }
  if (removed.is_none()) {
    log.info("this server has no data; querying the other servers in " +
             cluster::name_of_list(options.server_file->is_authoritative));
  }
  loop.run();
  return bootstrap_result;
}

/// Returns `options` with this server's peer URLs replaced by those that the other servers list for it. A members file
/// may also have changed during the bootstrap.
Result<MemberOptions> options_after(const cluster::BootstrapResult& result, MemberOptions options) {
  if (options.server_file->is_authoritative) {
    options.initial_cluster.clear();
    for (const cluster::ListedServer& server : result.servers) {
      const Result<std::vector<Url>> urls = parse_urls("members-file", server.urls);
      QUORATE_TRY(urls);
      options.initial_cluster.push_back({server.name, *urls});
    }
  }
  const Result<std::vector<Url>> parsed = parse_urls("initial-advertise-peer-urls", result.own_urls);
  QUORATE_TRY(parsed);
  for (InitialMember& line : options.initial_cluster) {
    if (line.name == options.name) {
      line.peer_urls = options.advertise_peer_urls = *parsed;
    }
  }
  return options;
}

std::vector<group::MembersReply> ask_listed_servers(const ServerOptions& server, const std::string& question) {
  std::vector<std::string> addresses;
  for (const InitialMember& line : server.member.initial_cluster) {
    if (line.name != server.member.name) {
      addresses.push_back(line.peer_urls.front().transport_address());
    }
  }
  std::vector<group::MembersReply> responses;
  for (const auto& outcome : query_members(addresses, server.peers, question)) {
    if (std::optional<group::MembersReply> response = group::members_reply_in(outcome.response)) {
      responses.push_back(std::move(*response));
    }
  }
  return responses;
}

Status set_aside(const std::string& directory, const std::string& suffix) {
  std::error_code error;
  std::filesystem::rename(directory, directory + suffix, error);
  if (error) {
    return fail(ErrorCode::io, "this server was removed, so it must start without data. '" + directory +
                                   "' cannot be renamed: " + error.message() + "; move its contents aside and restart");
  }
  return {};
}

}  // namespace

cluster::ServerList server_list_of(const std::vector<InitialMember>& members) {
  cluster::ServerList servers;
  for (const InitialMember& line : members) {
    servers.push_back({line.name, urls_text(line.peer_urls), line.votes});
  }
  return servers;
}

cluster::ServerList read_server_list(const MemberOptions& options) {
  const std::optional<std::vector<InitialMember>> lines = options.server_file->read();
  // The file may list no servers, if flags name them instead.
  return server_list_of(lines && !lines->empty() ? *lines : options.initial_cluster);
}

Status search_listed_servers(const ServerOptions& server, const consensus::Protocol& protocol,
                             cluster::StartFacts& facts, EventLog& log) {
  const Result<cluster::BootstrapResult> found = query_other_servers(server, NodeId(), {}, log);
  QUORATE_TRY(found);
  const Result<MemberOptions> listed = options_after(*found, server.member);
  QUORATE_TRY(listed);
  facts.settings.listed = server_list_of(listed->initial_cluster);
  facts.settings.founder = bootstrap_cluster(*listed, protocol);
  facts.peers.emplace();
  if (found->reported) {
    facts.peers = read_reports(std::span(&*found->reported, 1), *listed);
  }
  return {};
}

std::uint64_t refused_orders(const std::string& data_dir) {
  std::uint64_t count = 0;
  std::ifstream(data_dir + kRefusedOrdersFile) >> count;
  return count;
}

Result<bool> is_forced_by_file(const ServerOptions& server, const node::Node& node, EventLog& log) {
  const MemberOptions& options = server.member;
  const std::uint64_t recovery_id = node.options().auto_join->recovery_id;
  const std::optional<cluster::ForcingOrder> order =
      cluster::find_order(options.server_file->recovery_id, recovery_id, node.host());
  if (!order) {
    const std::uint64_t id = cluster::id_of(cluster::ForcingOrder{node::kFirstGroup}, recovery_id, node.host());
    log.warn(
        "force-new-cluster in the members file is ignored",
        {{"why",
          "it was already used or refused, the cluster has had a leader since it was printed, or it is meant for other "
          "data"},
         {"next", "remove that line; only if a majority is lost now, change it to " + options.name + "/" + hex(id)}});
    return false;
  }
  const std::string objection = cluster::objection_to_forcing(
      node.identity().cluster, *order, ask_listed_servers(server, cluster::removal_query(read_server_list(options))),
      ask_listed_servers(server, cluster::leader_query(order->group)));
  if (!objection.empty()) {
    log.warn("force-new-cluster in the members file is ignored", {{"why", objection}, {"next", "remove that line"}});
  }
  // Otherwise a later start, before the other servers, would obey the order after all.
  if (!objection.empty() && order->is_unconditional) {
    const std::string count = std::to_string(refused_orders(options.data_dir) + 1) + "\n";
    QUORATE_TRY(posix::replace_file(options.data_dir + kRefusedOrdersFile, count));
  }
  return objection.empty();
}

Status wait_until_added_again(const ServerOptions& server, NodeId removed, service::StoredUrls known, EventLog& log) {
  const MemberOptions& options = server.member;
  if (!options.server_file->is_authoritative) {
    log.warn("this server was removed from the cluster: it serves no clients and waits until it is added again",
             {{"member", hex(removed.value())},
              {"next", "stop it; or add it with reconfig; or, if the other servers still list it, stop it, move '" +
                           options.data_dir + (options.wal_dir.empty() ? "" : "' and '" + options.wal_dir) +
                           "' aside, and start it again"}});
    QUORATE_TRY(query_other_servers(server, removed, std::move(known), log));
  }
  const std::string suffix = std::string(kRemovedSuffix) + hex(removed.value());
  QUORATE_TRY(set_aside(options.data_dir, suffix));
  if (!options.wal_dir.empty()) {
    QUORATE_TRY(set_aside(options.wal_dir, suffix));
  }
  log.info(options.server_file->is_authoritative ? "this server continues without data"
                                                 : "this server was added again, and joins as a new member",
           {{"former data", options.data_dir + suffix},
            {"next",
             "keep the former data if disks were rolled back: it may have the only copy of some writes. Otherwise you "
             "can delete it"}});
  return {};
}

}  // namespace quorate::server
