#pragma once
// ZooKeeper's snapshots: the snapshot.N files, and the snapshot that a leader sends to a server that is far behind.
//
// docs/internals/formats/zookeeper_files.md describes the format. Owned by one CLI command, or by the learner.

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "zookeeper/files/format/server_state.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper::files {

/// Reads sessions, ACLs and nodes: everything but the header and the checksums of a file.
class SnapshotReader {
 public:
  /// Reads into `state`, which must be freshly constructed.
  explicit SnapshotReader(ServerState& state) : state_(state) {}

  /// Consumes complete records from the front of `bytes`, and returns their size. Pass the rest again, followed by more
  /// bytes. Fails with `corrupt` if the records do not form a tree, or one is repeated or exceeds kMaxRecordBytes.
  [[nodiscard]] Result<std::size_t> take(ByteView bytes);
  [[nodiscard]] bool is_complete() const { return part_ == Part::end; }

 private:
  enum class Part : std::uint8_t { session_count, sessions, list_count, lists, nodes, end };

  /// Parses one record. Returns false if the record is incomplete.
  [[nodiscard]] bool take_one(tree::JuteReader& in);
  [[nodiscard]] bool take_node(tree::JuteReader& in);
  /// Sets the outcome, and returns false.
  [[nodiscard]] bool refuse(const std::string& reason);

  ServerState& state_;
  Part part_ = Part::session_count;
  std::int32_t left_ = 0;  ///< records left in this part
  std::size_t node_records_ = 0;
  std::map<std::int64_t, tree::AclId> lists_;
  Status outcome_;
};

/// Reads a whole file. `read` returns the next bytes, or an empty string at the end. A `corrupt` error includes the
/// offset.
[[nodiscard]] Status read_snapshot_file(const std::function<Result<std::string>()>& read, ServerState& state);

/// Encodes a snapshot file that ZooKeeper 3.5 to 3.9 can read. The file name must be snapshot_name().
class SnapshotWriter {
 public:
  /// Writes the file header, the sessions and the ACL table. `sessions`: the timeout of each session in ms. `lists`:
  /// the ids, in `acl`, of all ACLs that the nodes use.
  void begin(const std::map<std::int64_t, std::int32_t>& sessions, const std::set<tree::AclId>& lists,
             const tree::AclTable& acl);
  /// Writes one znode. Parents must be added before their children.
  void add(ByteView path, const tree::NodeImage& node, const tree::ChildrenImage& children);
  void finish(std::int64_t zxid);

  [[nodiscard]] std::size_t size() const { return summed_.size() + out_.size(); }
  /// The digest of the nodes added so far: see digest_of().
  [[nodiscard]] std::int64_t digest() const { return static_cast<std::int64_t>(digest_); }
  /// Returns the bytes written since the last call.
  [[nodiscard]] std::string take();

 private:
  void sum();
  /// Writes the checksum of everything written so far.
  void seal();

  tree::JuteWriter out_;
  std::string summed_;  ///< output that precedes `out_` and is already checksummed; returned by take()
  std::uint32_t sum_ = 1;
  std::uint64_t digest_ = 0;
};

struct SnapshotContent {
  const tree::Tree& tree;
  std::map<std::int64_t, std::int32_t> sessions;  ///< session id to timeout in ms
  std::int64_t zxid = 0;
};

/// Writes a whole file. `write` receives it in chunks.
[[nodiscard]] Status write_snapshot_file(const SnapshotContent& content, const std::function<Status(ByteView)>& write);
[[nodiscard]] std::string snapshot_name(std::int64_t zxid);

}  // namespace quorate::zookeeper::files
