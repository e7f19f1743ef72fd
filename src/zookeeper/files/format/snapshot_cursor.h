#pragma once
// The bytes of a snapshot file as a cursor over the records of a znode store: it makes each piece when it is read.
//
// The file begins with all sessions and access lists, but these are spread over the records. So the cursor walks over
// the records twice: first to collect those, then to write the nodes.
// Invariants: 1. the file is the state of the records when the cursor was made.
//             2. one step reads about kStepBytes of records, or makes a piece of about kChunkBytes.
//             3. memory holds only the sessions, the distinct access lists, and one piece.
// Owned by its reader, and by the record store while it reads a page. It may be used on any thread, by one at a time.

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

  /// `records`: a new cursor over all records of a state, of which there is at least one. `store` must still have the
  /// same records, because they are read by further cursors.
  SnapshotCursor(env::RecordStore& store, std::shared_ptr<env::RecordCursor> records);

  /// A record with an empty value is a step that only collected; any other one is the next piece of the file. A page
  /// with a limit of one byte has one record.
  [[nodiscard]] bool valid() const override { return stage_ != Stage::ended && status_.has_value(); }
  [[nodiscard]] ByteView key() const override { return "."; }
  [[nodiscard]] ByteView value() const override { return chunk_; }
  void next() override;
  [[nodiscard]] Status status() const override { return status_; }

  /// The last transaction in the file. Known from the first piece on.
  [[nodiscard]] std::int64_t zxid() const { return zxid_; }
  /// ZooKeeper's digest of the tree. Known at the end.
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
  /// Sets `children` from their record, if there is one.
  [[nodiscard]] Status read_children(ByteView path, tree::ChildrenImage& children);

  std::shared_ptr<env::RecordCursor> all_;
  std::unique_ptr<env::RecordCursor> nodes_;
  std::unique_ptr<env::RecordCursor> children_;
  /// The permanent nodes that are not written yet. They have records only after their first change.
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
