#pragma once
// The in-memory state of a ZooKeeper server: the tree, the sessions and the last transaction. It is built from a
// snapshot and the transactions after it.
//
// Owned by one CLI command, or by the learner.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "group/state_machine/record_space.h"
#include "zookeeper/tree/command.h"
#include "zookeeper/tree/replay.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper::files {

/// The limit for one record of a snapshot, and for one transaction. ZooKeeper's default limit is 1 MiB.
inline constexpr std::size_t kMaxRecordBytes = 64U << 20;

struct ServerState {
  tree::Tree tree;
  std::map<std::int64_t, std::int32_t> sessions;  ///< session id to timeout in ms
  std::int64_t zxid = 0;
  /// Paths of the nodes whose ACL is missing from the fuzzy snapshot. A later transaction in the same server's log
  /// supplies the ACL.
  std::vector<std::string> without_acl;

  /// Applies one transaction. Returns false if it is malformed or of an unknown type; see tree::replay().
  [[nodiscard]] bool apply(const tree::Transaction& transaction, std::optional<tree::LoggedDigest>& digest);
  /// False if a node has no ACL, which means that transactions are missing.
  [[nodiscard]] bool is_complete() const;
  /// Fails with `corrupt` if an ephemeral node has children. That is normal only before a fuzzy snapshot has its log.
  [[nodiscard]] Status check_ephemerals() const;
  /// Fails with `invalid` if a session was created on server 255. The id of such a session starts with 0xff, which in a
  /// node's ephemeralOwner marks a TTL node. ZooKeeper with extendedTypesEnabled confuses the two as well.
  [[nodiscard]] Status check_sessions() const;
  /// Recreates the ended sessions that still own ephemeral nodes, so that they expire and their nodes are deleted. A
  /// ZooKeeper crash can leave such nodes behind; ZooKeeper itself deletes them at startup.
  void add_missing_sessions();
};

/// The ACL of a node in ServerState::without_acl, until a transaction sets one. It allows nothing.
[[nodiscard]] const tree::Acl& missing_acl();

/// ZooKeeper's digest of the tree (DigestCalculator, version 2). Servers with the same tree have the same digest.
inline constexpr std::int32_t kDigestVersion = 2;
[[nodiscard]] std::int64_t digest_of(const tree::Tree& tree);
/// The digest of one node. The tree's digest is the sum over all nodes.
[[nodiscard]] std::uint64_t digest_of(ByteView path, const tree::NodeImage& node, const tree::ChildrenImage& children);

/// Calls `visit` for all nodes, parents first. The root's path is "/".
void visit_nodes(const tree::Tree& tree,
                 const std::function<void(const std::string& path, tree::NodeIndex node)>& visit);

/// The password that ZooKeeper's servers compute from the id of a session (ZooKeeperServer.generatePasswd).
[[nodiscard]] std::string session_password(std::int64_t session);

/// Writes `state` as the records of a znode store whose applied index is `applied`. docs/internals/formats/znode.md
/// describes their format.
[[nodiscard]] Status write_records(const ServerState& state, group::RecordSpace space, LogIndex applied,
                                   const std::function<Status(Buffer key, Buffer value)>& put);

}  // namespace quorate::zookeeper::files
