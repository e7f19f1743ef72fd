#include "server/members/join.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "base/text.h"
#include "env/posix/loop.h"
#include "env/posix/tcp_transport.h"
#include "net/peer/inquiry.h"
#include "server/config/quorum_choice.h"
#include "server/data/unused_directory.h"
#include "server/listen/tls_setup.h"
#include "server/members/kept_identity.h"
#include "server/members/listed_start.h"
#include "server/members/members_response.h"
#include "server/members/self_join.h"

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

/// etcd's rule: --initial-cluster must match the cluster's members. The quorum sizes must match too.
Status check_told(const MembersResponse& told, const MemberOptions& options, const consensus::Protocol& protocol) {
  const std::string cluster = hex(told.identity.cluster.value());
  QUORATE_TRY(check_sizes_kept(options, protocol, told.identity.quorum_sizes,
                               "the members at " + told.by + " belong to cluster " + cluster));
  if (told.identity.self.is_none()) {
    return fail(ErrorCode::foreign, "cluster " + cluster + " (asked at " + told.by + ") has no member at " +
                                        urls_text(options.advertise_peer_urls) + "; its members are " +
                                        describe(told.identity.members) + ". Add this one first: etcdctl member add " +
                                        options.name + " --peer-urls=" + urls_text(options.advertise_peer_urls) +
                                        " (or: quorate member add)");
  }
  for (const MemberIdentity& member : told.identity.members) {
    if (member.name.empty()) {
      return fail(ErrorCode::foreign,
                  "--initial-cluster lacks the member " + hex(member.id.value()) + " at " +
                      join(member.peer_urls, ",") + " of cluster " + cluster +
                      "; it must name all members and no others: " + describe(told.identity.members));
    }
  }
  for (const InitialMember& initial : options.initial_cluster) {
    const bool is_member = std::ranges::any_of(
        told.identity.members, [&](const MemberIdentity& member) { return member.name == initial.name; });
    if (!is_member) {
      return fail(ErrorCode::foreign, "--initial-cluster has " + initial.name + ", which is no member of cluster " +
                                          cluster + "; its members are " + describe(told.identity.members));
    }
  }
  return {};
}

Result<ClusterIdentity> ask_to_join(const MemberOptions& options, const PeerOptions& peers,
                                    const consensus::Protocol& protocol, EventLog& log) {
  std::vector<std::string> addresses;
  for (const InitialMember& initial : options.initial_cluster) {
    if (initial.name != options.name) {
      addresses.push_back(initial.peer_urls[0].transport_address());
    }
  }
  if (addresses.empty()) {
    return fail(ErrorCode::invalid,
                "--initial-cluster-state=existing needs the other members in --initial-cluster, to "
                "ask them who this node is");
  }
  Error last{ErrorCode::io, ""};
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    std::string silent;
    std::optional<ClusterId> cluster;
    for (const peer::Inquiry::Outcome& outcome : ask_for_members(addresses, peers)) {
      const Result<MembersResponse> told = read_members_response(outcome, options);
      if (!told) {
        silent += (silent.empty() ? "" : ", ") + host_and_port(outcome.address) + " " + told.error().text;
        continue;
      }
      if (cluster && *cluster != told->identity.cluster) {
        return fail(ErrorCode::foreign, "--initial-cluster names members of two clusters, " + hex(cluster->value()) +
                                            " and " + hex(told->identity.cluster.value()) + " (at " + told->by + ")");
      }
      cluster = told->identity.cluster;
      const Status fits = check_told(*told, options, protocol);
      if (fits) {
        return told->identity;
      }
      last = fits.error();  // another member may already know a recent change
    }
    if (!cluster) {
      last = {ErrorCode::io,
              "no member of --initial-cluster answers: " + silent + "; start them first, or correct --initial-cluster"};
    }
    log.warn("cannot join yet", {{"why", last.text}});
  }
  return std::unexpected(last);
}

}  // namespace

std::vector<peer::Inquiry::Outcome> ask_for_members(const std::vector<std::string>& addresses,
                                                    const PeerOptions& peers) {
  Result<std::unique_ptr<env_posix::EventLoop>> loop = env_posix::EventLoop::make();
  if (!loop) {
    return {{"", std::unexpected(loop.error())}};
  }
  env_posix::TcpTransport transport(**loop);
  const Result<std::unique_ptr<tls::TlsTransport>> tls = add_tls_to_join(peers, **loop, transport);
  if (!tls) {
    return {{"", std::unexpected(tls.error())}};
  }
  peer::Inquiry inquiry(**loop, **loop, **tls, [&loop] { (*loop)->stop(); });
  inquiry.ask(addresses, kTimeout);
  (*loop)->run();
  return inquiry.outcomes();
}

Result<ClusterIdentity> found_cluster(const MemberOptions& options, const consensus::Protocol& protocol) {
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
  const Result<std::optional<env_posix::StoredIdentity>> stored = env_posix::DataDirectory::look(options.data_dir);
  QUORATE_TRY(stored);
  if (!options.join.empty() && !has_begun(options.data_dir)) {
    const bool has_joined = stored->has_value() && (*stored)->origin.kind == env_posix::DataOrigin::Kind::joined;
    return join_by_itself(server, has_joined ? (*stored)->who.member : NodeId(), log);
  }
  if (!stored->has_value()) {
    return asks_before_founding(options) ? join_or_found(server, protocol, std::nullopt, log)
           : is_new                      ? found_cluster(options, protocol)
                                         : ask_to_join(options, server.peers, protocol, log);
  }
  const bool is_used = !is_unused(options.data_dir);
  if (!is_used) {
    if (asks_before_founding(options)) {
      return join_or_found(server, protocol, identity_of(**stored, options), log);
    }
    if (!is_new) {
      // An earlier start without that flag may have prepared a new cluster that was never used.
      Result<ClusterIdentity> joined = ask_to_join(options, server.peers, protocol, log);
      if (joined || joined.error().code != ErrorCode::io) {
        return joined;
      }
    } else if (options.phase_1_quorum || options.phase_2_quorum || (*stored)->who.protocol != protocol.name()) {
      return found_cluster(options, protocol);
    }
  }
  QUORATE_TRY(check_sizes_kept(options, protocol, (*stored)->who.quorum_sizes,
                               "data directory '" + options.data_dir + "' belongs to a cluster"));
  // A directory of the first format does not store the members. Only initial members created such directories.
  if ((*stored)->origin.members.empty() || (is_new && !is_used)) {
    Result<ClusterIdentity> identity = identify(options);
    if (identity) {
      identity->quorum_sizes = (*stored)->who.quorum_sizes;
    }
    return identity;
  }
  ClusterIdentity kept = identity_of(**stored, options);
  if (is_new) {
    QUORATE_TRY(check_kept_identity(options, kept, log));
  }
  return kept;
}

}  // namespace quorate::server
