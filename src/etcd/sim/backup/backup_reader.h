#pragma once
// Reads a backup of one group from one node, chunk by chunk, while the node is serving.
//
// Invariants:
//   1. The callback is called once, when the backup is complete. It is not called if the incarnation ends first.
//   2. The reader is destroyed with the incarnation, because its cursors must not outlive the record store.
// Owned by the incarnation of a node.

#include <functional>
#include <memory>
#include <string>

#include "etcd/files/backup/file_cursor.h"
#include "etcd/store/store.h"
#include "group/replica/replica.h"

namespace quorate::sim {

/// A complete etcd snapshot file, with its checksum.
struct Backup {
  std::uint32_t node = 0;  ///< the node that the backup was read from
  GroupId group;
  std::int64_t min_revision = 0;  ///< the store had applied this revision when the backup was requested
  std::string file;
};

class BackupReader {
 public:
  using Done = std::function<void(Result<Backup>)>;

  BackupReader(std::uint32_t node, GroupId group, group::Replica& replica, const etcd::store::Store& store, Done done)
      : backup_{.node = node, .group = group, .min_revision = store.revision(), .file = {}},
        done_(std::move(done)),
        state_(store) {
    replica.pin_records(Callback<group::PinnedRecords>::to<&BackupReader::on_pinned>(this));
  }
  BackupReader(const BackupReader&) = delete;
  BackupReader& operator=(const BackupReader&) = delete;

 private:
  void on_pinned(std::uint64_t, group::PinnedRecords records);
  void on_page(std::uint64_t, Result<env::RecordPage> page);
  void read_next();

  Backup backup_;
  Done done_;
  const etcd::store::Store& state_;
  env::RecordStore* store_ = nullptr;
  std::shared_ptr<etcd::backup::FileCursor> cursor_;
};

}  // namespace quorate::sim
