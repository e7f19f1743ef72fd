#include "zookeeper/backup/adapter.h"

#include "base/text.h"
#include "zookeeper/config/consensus_protocol.h"
#include "zookeeper/files/format/offline_tree.h"

namespace quorate::zookeeper {

backup::Service backup_service() {
  return {.name = kBackupName,
          .version_text = [](std::int64_t zxid) { return "zxid 0x" + hex(static_cast<std::uint64_t>(zxid)); },
          .is_first_group = is_zookeeper_group,
          .make_state = files::make_offline_tree,
          .version_in = files::zxid_in,
          .version_bump = files::kZxidBump,
          .own_protocol = [](std::span<const GroupId> stored) { return choose_zookeeper_protocol("", stored); }};
}

Result<server::NewGroup> restored_group(std::string_view consensus, const server::ClusterIdentity& identity) {
  const Result<const consensus::Protocol*> protocol = choose_zookeeper_protocol(consensus, {});
  QUORATE_TRY(protocol);
  QUORATE_TRY(check_weights_fit(**protocol, identity));
  return server::NewGroup{.group = zookeeper_group_of(**protocol), .protocol = *protocol, .weights = identity.weights};
}

}  // namespace quorate::zookeeper
