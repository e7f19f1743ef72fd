#include "library/runtime/old_data.h"

#include <memory>
#include <string>

#include "env/posix/data_directory.h"
#include "library/runtime/peer_transport.h"
#include "library/service/member_options.h"
#include "migration/old_directory.h"
#include "migration/peers.h"

namespace quorate::library {

Status check_peers_before_migration(const v1::Options& options, const cluster::ClusterIdentity& identity) {
  const Result<std::optional<migration::OldDirectory>> old = migration::look(options.directory);
  QUORATE_TRY(old);
  if (!*old) {
    return {};
  }
  const Result<std::optional<posix::StoredIdentity>> stored = posix::DataDirectory::look(options.directory);
  QUORATE_TRY(stored);
  migration::KnownCluster known{.id = stored->value_or(posix::StoredIdentity()).who.effective_cluster(),
                                .self = identity.self,
                                .urls = identity.member_urls()};
  std::erase_if(known.urls, [&](const consensus::MemberUrls& member) { return member.node == identity.self; });
  const Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  const Result<std::unique_ptr<PeerTransport>> transport = PeerTransport::make(options, **loop, [](std::string) {});
  QUORATE_TRY(transport);
  migration::Peers peers(std::move(known), **loop, (*transport)->transport());
  QUORATE_TRY(peers.listen(member_config(options, identity, {}).node.host.mesh.listen_addresses));
  return peers.await([] { return true; });
}

}  // namespace quorate::library
