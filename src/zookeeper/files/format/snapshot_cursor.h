#pragma once
// A cursor that generates a snapshot file from the records of a znode store, one chunk at a time.
//
// The file must begin with all sessions and ACLs, but these are spread over the records. The cursor therefore makes two
// passes: the first collects the sessions and ACLs, and the second writes the nodes.
//
// Invariants:
//   1. The file reflects the records at the time when the cursor was created.
//   2. One step reads about kStepBytes of records, or generates a chunk of about kChunkBytes.
//   3. Only the sessions, the distinct ACLs and one chunk are held in memory.
// Owned by its reader, and by the record store while it reads a page. Any thread may use it, but only one at a time.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "env/record_store.h"
#include "zookeeper/files/format/snapshot.h"
#include "zookeeper/tree/record.h"

namespace quorate::zookeeper::files {

class SnapshotCursor final : public env::RecordCursor {
 public:
  static constexpr std::size_t kChunkBytes = 128U << 10;
  static constexpr std::size_t kStepBytes = 1U << 20;

  /// `records`: a new cursor over all records of the tree; there must be at least one record. `store` must not have
  /// changed since `records` was opened, because this constructor opens more cursors on it.
  SnapshotCursor(env::RecordStore& store, std::shared_ptr<env::RecordCursor> records);

  /// value() is empty during the first pass over the records, which only collects sessions and ACLs. After that, it is
  /// the next chunk of the file. A page read with a limit of one byte returns one chunk.
  [[nodiscard]] bool valid() const override { return stage_ != Stage::ended && status_.has_value(); }
  [[nodiscard]] ByteView key() const override { return "."; }
  [[nodiscard]] ByteView value() const override { return chunk_; }
  void next() override;
  [[nodiscard]] Status status() const override { return status_; }

  /// The zxid of the last transaction in the file. Valid from the first chunk on.
  [[nodiscard]] std::int64_t zxid() const { return zxid_; }
  /// ZooKeeper's digest of the tree. Valid after the last chunk.
  [[nodiscard]] std::int64_t digest() const { return writer_.digest(); }

 private:
  struct Node {
    tree::NodeImage image;
    tree::ChildrenImage children;
  };
  enum class Stage : std::uint8_t { collecting, writing, written, ended };

  [[nodiscard]] Status collect();
  [[nodiscard]] Status collect_record();
  [[nodiscard]] Status write();
  [[nodiscard]] Status write_node();
  /// Fills `children` from the children record of `path`, if there is one.
  [[nodiscard]] Status read_children(ByteView path, tree::ChildrenImage& children);

  std::shared_ptr<env::RecordCursor> all_;
  std::unique_ptr<env::RecordCursor> nodes_;
  std::unique_ptr<env::RecordCursor> children_;
  /// The built-in nodes that have not been written to the file yet. They are tracked here because a built-in node has
  /// no record until it is first changed.
  std::map<std::string, Node, std::less<>> permanent_;
  std::map<std::int64_t, std::int32_t> sessions_;
  tree::AclTable acls_;
  std::set<tree::AclId> lists_;
  std::int64_t zxid_ = 0;
  SnapshotWriter writer_;
  std::string chunk_;
  Stage stage_ = Stage::collecting;
  Status status_;
};

}  // namespace quorate::zookeeper::files
