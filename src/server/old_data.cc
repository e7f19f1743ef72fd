#include "server/old_data.h"

#include <algorithm>
#include <utility>

#include "consensus/contract/membership_codec.h"
#include "consensus/protocols/protocols.h"
#include "env/posix/tcp_transport.h"
#include "migration/old_directory.h"
#include "migration/peers.h"
#include "server/config/node_config.h"
#include "server/data/stopped_member.h"
#include "server/data/unused_directory.h"
#include "server/listen/tls_setup.h"
#include "server/members/identity.h"

namespace quorate::server {
namespace {

/// The last configuration in the membership group's log. It has no voters if the log has none.
consensus::Configuration last_logged_configuration(const StoppedMember& member) {
  const auto log = std::ranges::find(member.groups(), node::kFirstGroup, &wal::RecoveredGroup::group);
  if (log == member.groups().end()) {
    return {};
  }
  ByteView last = log->discarded_blob.view();
  for (const wal::LogEntry& entry : log->entries) {
    if (entry.kind == std::to_underlying(consensus::EntryKind::configuration) && !entry.payload.view().empty()) {
      last = entry.payload.view();
    }
  }
  return consensus::decode_configuration(last).value_or(consensus::Configuration());
}

/// If the log is unreadable, the members of the first start count. The node's start reports or repairs the damage.
Result<migration::KnownCluster> read_known_cluster(const MemberOptions& options, std::span<Product* const> products) {
  const Result<std::optional<posix::StoredIdentity>> stored = posix::DataDirectory::look(options.data_dir);
  QUORATE_TRY(stored);
  const posix::StoredIdentity identity = stored->value_or(posix::StoredIdentity());
  migration::KnownCluster cluster{.id = identity.who.effective_cluster(), .self = identity.who.member};
  const consensus::Protocol* const protocol = protocols::find(identity.who.protocol);
  cluster.records_version = protocol != nullptr && protocol->keeps_log();

  StoppedMember member;
  if (const Status opened = member.open(options.data_dir); !opened && opened.error().code == ErrorCode::busy) {
    return std::unexpected(opened.error());
  }
  const consensus::Configuration logged = last_logged_configuration(member);
  cluster.voters = logged.membership.voters;
  cluster.urls = logged.member_urls;
  for (const NodeId node : logged.membership.all_nodes()) {
    for (const Product* product : products) {
      cluster.urls.push_back({node, product->stored_peer_urls(member, node)});
    }
  }
  for (const posix::DataOrigin::Member& first : identity.origin.members) {
    if (logged.membership.voters.empty() && first.votes) {
      cluster.voters.push_back(first.node);
    }
    if (logged.membership.voters.empty() || logged.membership.contains(first.node)) {
      cluster.urls.push_back({first.node, first.urls});
    }
  }
  for (const InitialMember& listed : options.initial_cluster) {
    if (listed.name != options.name) {
      cluster.urls.push_back({NodeId(), urls_text(listed.peer_urls)});
    }
  }
  std::erase_if(cluster.urls,
                [&](const consensus::MemberUrls& one) { return one.node == cluster.self || one.urls.empty(); });
  return cluster;
}

/// The first format of the identity file lists no members. Only founders wrote it, so their settings have the list.
Result<posix::DataOrigin> find_founders(const MemberOptions& options) {
  const Result<std::optional<posix::StoredIdentity>> stored = posix::DataDirectory::look(options.data_dir);
  QUORATE_TRY(stored);
  const posix::StoredIdentity identity = stored->value_or(posix::StoredIdentity());
  if (!identity.origin.members.empty()) {
    return identity.origin;
  }
  const Result<ClusterIdentity> configured = identify(options);
  QUORATE_TRY(configured);
  if (configured->cluster != identity.who.cluster || configured->self != identity.who.member) {
    return fail(ErrorCode::foreign, "data directory '" + options.data_dir + "' belongs to another member or cluster",
                "start with the --name, --initial-cluster and --initial-cluster-token of its first start");
  }
  return origin_of(*configured);
}

/// Lets the products migrate their data, and waits until the rest may be migrated.
Status agree_with_peers(const ServerOptions& options, std::span<Product* const> products, EventLog& log) {
  const MemberOptions& member = options.member;
  const Result<migration::KnownCluster> cluster = read_known_cluster(member, products);
  QUORATE_TRY(cluster);
  const Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  posix::TcpTransport tcp(**loop);
  const TlsTransportOrError transport = add_peer_tls(options.peers, member.data_dir, **loop, tcp, log);
  QUORATE_TRY(transport);
  migration::Peers peers(*cluster, **loop, **transport, [&log](const std::string& awaited) {
    log.warn("the migration waits for other members to start with this release",
             {{"members", awaited},
              {"means", "the old release can still start on this data directory"},
              {"next", "start them; if they are lost for good, start this member with --force-new-cluster"}});
  });
  QUORATE_TRY(peers.listen(node_options_of(options).host.mesh.listen_addresses));
  for (Product* product : products) {
    QUORATE_TRY(product->migrate(options, peers, log));
  }
  const Result<std::optional<migration::OldDirectory>> old = migration::look(member.data_dir);
  QUORATE_TRY(old);
  if (!*old) {
    return {};  // a product has replaced the directory
  }
  const bool needs_majority = !member.force_new_cluster && !cluster->voters.empty() && !is_unused(member.data_dir);
  return peers.await([&] { return !needs_majority || peers.has_upgraded_majority(); });
}

}  // namespace

Status migrate_old_data(const ServerOptions& options, std::span<Product* const> products, EventLog& log) {
  const std::string& data_dir = options.member.data_dir;
  // The node's start reports why a directory is unreadable.
  const std::optional<migration::OldDirectory> old = migration::look(data_dir).value_or(std::nullopt);
  if (!old) {
    return {};
  }
  log.info("the data directory needs a migration", {{"data", data_dir}, {"release", old->release}});
  const Result<posix::DataOrigin> founders = find_founders(options.member);
  QUORATE_TRY(founders);
  QUORATE_TRY(agree_with_peers(options, products, log));
  QUORATE_TRY(migration::migrate(data_dir, *founders));
  log.info("migrated the data directory", {{"means", "releases before " + std::string(kOldestRelease) + " refuse it"}});
  return {};
}

}  // namespace quorate::server
