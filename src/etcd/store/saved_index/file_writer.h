#pragma once
// Writes one run of the key index to a file, page by page, while commands continue to be applied.
//
// Invariants:
//   1. The run contains the versions after the old head's revision, and up to the new one's. Later commands do not
//      change them. The owner must not let a compaction remove any of them before is_done().
//   2. At most one file system call is in flight, and none once is_done().
// Owned by the IndexSaver, on the loop. It is destroyed only when it is done, or when the node shuts down.

#include <memory>
#include <optional>
#include <string>

#include "env/files.h"
#include "etcd/store/index/key_index.h"
#include "etcd/store/index/saved_format.h"

namespace quorate::etcd::store {

class IndexFileWriter {
 public:
  /// Appends the versions up to `revision` to the file `name`, which `head` describes. If `head` has no revision, the
  /// file is created.
  IndexFileWriter(const KeyIndex& index, env::FileSystem& files, std::string name, IndexHead head,
                  std::int64_t revision, std::size_t page_rows);
  IndexFileWriter(const IndexFileWriter&) = delete;
  IndexFileWriter& operator=(const IndexFileWriter&) = delete;

  /// Adds about `page_rows` rows to the next page, and writes it once it is large enough. The page grows while the last
  /// one is being written, so a slow disk gets fewer and larger writes.
  void step();
  /// Cancels the save: the index is no longer read, and head() will return nullopt.
  void abandon() { head_.reset(); }
  [[nodiscard]] bool is_done() const { return !is_writing_ && (!head_ || (is_scanned_ && rows_.rows() == 0)); }
  [[nodiscard]] bool is_first_run() const { return after_revision_ == 0; }
  /// After is_done(), the head of the durable file, or nullopt if the save failed.
  [[nodiscard]] const std::optional<IndexHead>& head() const { return head_; }
  /// The error of the file system, if the save has failed.
  [[nodiscard]] const Status& status() const { return status_; }

 private:
  void on_created(std::uint64_t, Status status);
  [[nodiscard]] Status open();
  void on_written(std::uint64_t, Status status);
  /// Adds the next rows to `rows_`. Returns true if it reached the end of the index.
  [[nodiscard]] bool fill();
  void write_page();

  const KeyIndex& index_;
  env::FileSystem& files_;
  const std::string name_;
  const std::size_t page_rows_;
  const std::int64_t after_revision_;
  std::optional<IndexHead> head_;
  Status status_;
  std::string next_key_;
  std::int64_t key_written_to_ = after_revision_;  ///< next_key_ continues after this main revision
  IndexPageWriter rows_;
  bool is_writing_ = true;  ///< a file system call is in flight
  bool is_scanned_ = false;
  Buffer page_;  ///< the page being written; must outlive file_
  ByteView page_view_;
  std::unique_ptr<env::File> file_;
};

}  // namespace quorate::etcd::store
