#include "zookeeper/files/import.h"

#include "base/hash.h"
#include "group/restored_log.h"
#include "node/context/service.h"
#include "server/members/new_member.h"
#include "zookeeper/config/consensus_protocol.h"
#include "zookeeper/tree/path.h"

namespace quorate::zookeeper {
namespace {

std::uint64_t hash_of(const files::ServerState& state) {
  Hasher hasher;
  state.tree.hash_into(hasher);
  for (const auto& [session, timeout_ms] : state.sessions) {
    hasher.add(static_cast<std::uint64_t>(session));
    hasher.add(static_cast<std::uint64_t>(timeout_ms));
  }
  hasher.add(static_cast<std::uint64_t>(state.zxid));
  return hasher.value();
}

/// Clears /zookeeper/config, which may differ between servers: each ZooKeeper leader writes it with its own timestamp,
/// bypassing the log. Quorate later writes its own content.
void forget_config(tree::Tree& tree) {
  tree::NodeImage image = tree.image(tree.nodes().find(tree::kConfigPath));
  image.mzxid = image.mtime_ms = 0;
  image.version = 0;
  image.data = "";
  tree.acls().use_again(image.acl);  // take an extra reference, because restore() releases the node's old one
  static_cast<void>(tree.restore(tree::kConfigPath, image));
  tree.finish_restore();
}

}  // namespace

Result<ImportedMember> import_zookeeper(const ImportTarget& target, files::ServerState& state) {
  const server::MemberOptions& member = target.member;
  if (member.initial_cluster.size() > 1 && std::ranges::any_of(member.advertise_peer_urls, &server::Url::is_wildcard)) {
    return fail(ErrorCode::invalid, "the line " + member.name +
                                        " does not say how the other servers reach this one, and "
                                        "an import cannot ask them. Import with a copy of zoo.cfg in which that line "
                                        "matches their files; then start the server with the unchanged file");
  }
  QUORATE_TRY(state.check_sessions());
  forget_config(state.tree);
  state.add_missing_sessions();
  Result<server::MemberPlan> plan = server::plan_member(member);
  QUORATE_TRY(plan);
  const Result<const consensus::Protocol*> protocol = choose_zookeeper_protocol(target.consensus, {});
  QUORATE_TRY(protocol);
  QUORATE_TRY(check_weights_fit(**protocol, plan->identity));
  plan->restored = hash_of(state);
  const GroupId tree = zookeeper_group_of(**protocol);
  const auto write_tree = [&](group::RecordSink& sink) {
    return files::write_records(
        state, {tree, group::kFirstGeneration}, group::kRestoredEntry.index,
        [&sink](Buffer key, Buffer value) { return sink.put(std::move(key), std::move(value)); });
  };
  const server::NewGroup groups[] = {{node::kFirstGroup, plan->protocol, target.write_first_group},
                                     {tree, *protocol, write_tree, {}, plan->identity.weights}};
  const Result<ClusterId> cluster = server::create_member(*plan, groups);
  QUORATE_TRY(cluster);
  return ImportedMember{*cluster, plan->identity.self};
}

}  // namespace quorate::zookeeper
