#pragma once
// Writes the key index into a file, page by page, while commands go on.
//
// Invariants:
//   1. The file gets the versions up to the head's revision. Later commands do not change them. The owner lets no
//      compaction remove any before is_done().
//   2. Until then, exactly one call of the file system is in flight. Its callback makes the next page.
// Owned by the IndexSaver, on the loop. It is destroyed only when it is done, or when the node ends.

#include <memory>
#include <optional>
#include <string>

#include "env/files.h"
#include "etcd/store/index/key_index.h"
#include "etcd/store/saved_index/format.h"

namespace quorate::etcd::store {

class IndexFileWriter {
 public:
  /// Begins to create the file `name`. `head` has no page yet. A page has at most `page_rows` rows.
  IndexFileWriter(const KeyIndex& index, env::FileSystem& files, std::string name, IndexHead head,
                  std::size_t page_rows);
  IndexFileWriter(const IndexFileWriter&) = delete;
  IndexFileWriter& operator=(const IndexFileWriter&) = delete;

  /// It reads the index no more, and gives no head.
  void abandon() { head_.reset(); }
  [[nodiscard]] bool is_done() const { return is_done_; }
  /// When it is done: the head of the durable file. Nothing after a failure.
  [[nodiscard]] const std::optional<IndexHead>& head() const { return head_; }
  /// The error of the file system, if the save has failed.
  [[nodiscard]] const Status& status() const { return status_; }

 private:
  void on_created(std::uint64_t, Status status);
  [[nodiscard]] Status open();
  void on_written(std::uint64_t, Status status);
  /// True if the index has ended.
  [[nodiscard]] bool fill(IndexPageWriter& page);

  const KeyIndex& index_;
  env::FileSystem& files_;
  const std::string name_;
  const std::size_t page_rows_;
  std::optional<IndexHead> head_;
  Status status_;
  std::string next_key_;
  std::size_t next_version_ = 0;  ///< of that key
  bool is_last_page_ = false;
  bool is_done_ = false;
  Buffer page_;  ///< in flight; it outlives the file
  ByteView page_view_;
  std::unique_ptr<env::File> file_;
};

}  // namespace quorate::etcd::store
