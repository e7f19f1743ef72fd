#include "server/members/identity_resolution.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "base/text.h"
#include "env/posix/loop.h"
#include "env/posix/tcp_transport.h"
#include "net/peer/members_query.h"
#include "server/config/quorum_sizes.h"
#include "server/data/unused_directory.h"
#include "server/listen/tls_setup.h"
#include "server/members/join_as_learner.h"
#include "server/members/members_response.h"
#include "server/members/server_file_bootstrap.h"
#include "server/members/stored_identity.h"

namespace quorate::server {
namespace {

constexpr Duration kTimeout = std::chrono::seconds(2);
constexpr int kAttempts = 3;

std::string describe(const std::vector<MemberIdentity>& members) {
  std::string text;
  for (const MemberIdentity& member : members) {
    text += (text.empty() ? "" : ", ") + hex(member.id.value()) + " at " + join(member.peer_urls, ",");
  }
  return text;
}

/// Checks that --initial-cluster matches the reported members, as etcd requires, and that the quorum sizes match.
Status check_members_response(const MembersResponse& reported, const MemberOptions& options,
                              const consensus::Protocol& protocol) {
  const std::string cluster = hex(reported.identity.cluster.value());
  QUORATE_TRY(check_stored_sizes(options, protocol, reported.identity.quorum_sizes,
                                 "the members at " + reported.by + " belong to cluster " + cluster));
  if (reported.identity.self.is_none()) {
    return fail(ErrorCode::foreign, "cluster " + cluster + " (queried at " + reported.by + ") has no member at " +
                                        urls_text(options.advertise_peer_urls) + "; its members are " +
                                        describe(reported.identity.members) +
                                        ". Add this member first: etcdctl member add " + options.name +
                                        " --peer-urls=" + urls_text(options.advertise_peer_urls) +
                                        " (or: quorate member add)");
  }
  for (const MemberIdentity& member : reported.identity.members) {
    if (member.name.empty()) {
      return fail(ErrorCode::foreign,
                  "--initial-cluster is missing member " + hex(member.id.value()) + " at " +
                      join(member.peer_urls, ",") + " of cluster " + cluster +
                      "; it must list exactly the current members: " + describe(reported.identity.members));
    }
  }
  for (const InitialMember& initial : options.initial_cluster) {
    const bool is_member = std::ranges::any_of(
        reported.identity.members, [&](const MemberIdentity& member) { return member.name == initial.name; });
    if (!is_member) {
      return fail(ErrorCode::foreign, "--initial-cluster lists " + initial.name +
                                          ", which is not a member of cluster " + cluster + "; its members are " +
                                          describe(reported.identity.members));
    }
  }
  return {};
}

Result<ClusterIdentity> request_join(const MemberOptions& options, const PeerOptions& peers,
                                     const consensus::Protocol& protocol, EventLog& log) {
  std::vector<std::string> addresses;
  for (const InitialMember& initial : options.initial_cluster) {
    if (initial.name != options.name) {
      addresses.push_back(initial.peer_urls[0].transport_address());
    }
  }
  if (addresses.empty()) {
    return fail(ErrorCode::invalid,
                "--initial-cluster-state=existing requires the other members in --initial-cluster, so that this node "
                "can query them for its identity");
  }
  Error last{ErrorCode::io, ""};
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    std::string silent;
    std::optional<ClusterId> cluster;
    for (const peer::MembersQuery::Outcome& outcome : query_members(addresses, peers)) {
      const Result<MembersResponse> reported = read_members_response(outcome, options);
      if (!reported) {
        silent += (silent.empty() ? "" : ", ") + host_and_port(outcome.address) + " " + reported.error().text;
        continue;
      }
      if (cluster && *cluster != reported->identity.cluster) {
        return fail(ErrorCode::foreign, "--initial-cluster lists members of two clusters, " + hex(cluster->value()) +
                                            " and " + hex(reported->identity.cluster.value()) + " (at " + reported->by +
                                            ")");
      }
      cluster = reported->identity.cluster;
      const Status fits = check_members_response(*reported, options, protocol);
      if (fits) {
        return reported->identity;
      }
      last = fits.error();  // this member may have missed a recent change, so try the next one
    }
    if (!cluster) {
      last = {ErrorCode::io, "no member in --initial-cluster is reachable: " + silent +
                                 "; start them first, or correct --initial-cluster"};
    }
    log.warn("cannot join yet", {{"why", last.text}});
  }
  return std::unexpected(last);
}

}  // namespace

std::vector<peer::MembersQuery::Outcome> query_members(const std::vector<std::string>& addresses,
                                                       const PeerOptions& peers, const std::string& question) {
  if (addresses.empty()) {
    return {};
  }
  Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  if (!loop) {
    return {{"", std::unexpected(loop.error())}};
  }
  posix::TcpTransport transport(**loop);
  const Result<std::unique_ptr<tls::TlsTransport>> tls = add_tls_to_join(peers, **loop, transport);
  if (!tls) {
    return {{"", std::unexpected(tls.error())}};
  }
  peer::MembersQuery members_query(**loop, **loop, **tls, [&loop] { (*loop)->stop(); });
  members_query.join_as(question);
  members_query.send_query(addresses, kTimeout);
  (*loop)->run();
  return members_query.outcomes();
}

Result<ClusterIdentity> bootstrap_cluster(const MemberOptions& options, const consensus::Protocol& protocol) {
  Result<ClusterIdentity> identity = identify(options);
  if (!identity) {
    return identity;
  }
  const Result<quorum::PhaseSizes> sizes =
      sizes_of_new_cluster(options, protocol, identity->first_membership().voters.size());
  QUORATE_TRY(sizes);
  identity->quorum_sizes = *sizes;
  return identity;
}

Result<ClusterIdentity> find_identity(const ServerOptions& server, const consensus::Protocol& protocol, EventLog& log) {
  const MemberOptions& options = server.member;
  const bool is_new = options.initial_cluster_state == "new";
  const Result<std::optional<posix::StoredIdentity>> stored = posix::DataDirectory::look(options.data_dir);
  QUORATE_TRY(stored);
  if (!options.join.empty() && !is_bootstrapped(options.data_dir)) {
    const bool has_joined = stored->has_value() && (*stored)->origin.kind == posix::DataOrigin::Kind::joined;
    return self_join(server, has_joined ? (*stored)->who.member : NodeId(), log);
  }
  if (!stored->has_value()) {
    if (queries_peers_before_bootstrap(options)) {
      return join_or_bootstrap(server, protocol, std::nullopt, log);
    }
    if (is_new) {
      return bootstrap_cluster(options, protocol);
    }
    return request_join(options, server.peers, protocol, log);
  }
  const bool is_used = !is_unused(options.data_dir);
  if (!is_used) {
    if (queries_peers_before_bootstrap(options)) {
      return join_or_bootstrap(server, protocol, identity_of(**stored, options), log);
    }
    if (!is_new) {
      // An earlier start may have lacked --initial-cluster-state=existing, and so stored the identity of a new cluster
      // that was never used. Try to join the existing cluster instead.
      Result<ClusterIdentity> joined = request_join(options, server.peers, protocol, log);
      if (joined || joined.error().code != ErrorCode::io) {
        return joined;
      }
    } else if (options.phase_1_quorum || options.phase_2_quorum || (*stored)->who.protocol != protocol.name()) {
      return bootstrap_cluster(options, protocol);
    }
  }
  QUORATE_TRY(check_stored_sizes(options, protocol, (*stored)->who.quorum_sizes,
                                 "data directory '" + options.data_dir + "' belongs to a cluster"));
  // A data directory in the oldest format does not store the member list, so it is taken from the flags. That is safe,
  // because only a cluster's initial members created such directories.
  if ((*stored)->origin.members.empty() || (is_new && !is_used)) {
    Result<ClusterIdentity> identity = identify(options);
    if (identity) {
      identity->quorum_sizes = (*stored)->who.quorum_sizes;
    }
    return identity;
  }
  ClusterIdentity kept = identity_of(**stored, options);
  if (is_new) {
    QUORATE_TRY(check_stored_identity(options, kept, log));
  }
  return kept;
}

}  // namespace quorate::server
