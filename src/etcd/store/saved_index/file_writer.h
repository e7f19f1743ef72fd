#pragma once
// Writes the key index to a file, page by page, while commands continue to be applied.
//
// Invariants:
//   1. The file contains the versions up to the head's revision. Later commands do not change them. The owner must not
//      let a compaction remove any of them before is_done().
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
  /// Starts creating the file `name`. `head` is the file's initial metadata, and must not count any rows or bytes yet.
  /// Each page has at most `page_rows` rows.
  IndexFileWriter(const KeyIndex& index, env::FileSystem& files, std::string name, IndexHead head,
                  std::size_t page_rows);
  IndexFileWriter(const IndexFileWriter&) = delete;
  IndexFileWriter& operator=(const IndexFileWriter&) = delete;

  /// Builds and writes the next page, unless a file system call is in flight.
  void step();
  /// Cancels the save: the index is no longer read, and head() will return nullopt.
  void abandon() { head_.reset(); }
  [[nodiscard]] bool is_done() const { return !is_writing_ && (!head_ || is_last_page_); }
  /// After is_done(), the head of the durable file, or nullopt if the save failed.
  [[nodiscard]] const std::optional<IndexHead>& head() const { return head_; }
  /// The error of the file system, if the save has failed.
  [[nodiscard]] const Status& status() const { return status_; }

 private:
  void on_created(std::uint64_t, Status status);
  [[nodiscard]] Status open();
  void on_written(std::uint64_t, Status status);
  /// Adds the next rows to `page`. Returns true if it reached the end of the index.
  [[nodiscard]] bool fill(IndexPageWriter& page);

  const KeyIndex& index_;
  env::FileSystem& files_;
  const std::string name_;
  const std::size_t page_rows_;
  std::optional<IndexHead> head_;
  Status status_;
  std::string next_key_;
  std::size_t next_version_ = 0;  ///< the next version of next_key_ to write
  bool is_writing_ = true;        ///< a file system call is in flight
  bool is_last_page_ = false;
  Buffer page_;  ///< the page being written; must outlive file_
  ByteView page_view_;
  std::unique_ptr<env::File> file_;
};

}  // namespace quorate::etcd::store
