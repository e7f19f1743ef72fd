#pragma once
// Compresses large values once, in their flush, with a dictionary of the store. Compactions then move them unchanged.
// Reasons: docs/internals/design/storage.md#dictionaries. Format: docs/internals/formats/data_directory.md.
//
// Invariants: 1. a dictionary is durable before any value is compressed with it.
//             2. a dictionary is erased only after a scan has found no value that needs it.
//             3. a Decoder has the dictionaries for all reads that begin after it was made.
// One thread changes the dictionaries; these calls block. Any thread may call the const functions.
// Used in this folder only.

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include <rocksdb/compaction_filter.h>
#include <rocksdb/db.h>

#include "base/result.h"
#include "env/record_store.h"

namespace quorate::env {

/// Must be the compaction filter factory of its database.
class ValueCodec final : public rocksdb::CompactionFilterFactory {
  struct Link;

 public:
  /// Single-threaded. It must not outlive the codec.
  class Decoder {
   public:
    explicit Decoder(const ValueCodec& codec) : codec_(codec), oldest_(codec.oldest()) {}
    /// Returns the value that was written: `stored` itself, or bytes that are valid until the next call.
    [[nodiscard]] Result<ByteView> decode(ByteView stored);

   private:
    const ValueCodec& codec_;
    std::shared_ptr<const Link> oldest_;
    std::string value_;
  };

  ValueCodec();

  /// Reads the dictionaries. Call it before any other use of `db`.
  [[nodiscard]] Status load(rocksdb::DB& db);
  /// Like open_scan() and open_selection(), with decoded values.
  [[nodiscard]] std::unique_ptr<RecordCursor> scan(rocksdb::DB& db, ByteView from, ByteView to) const;
  [[nodiscard]] std::unique_ptr<RecordCursor> select(rocksdb::DB& db, Selection selection) const;

  [[nodiscard]] std::size_t dictionary_count() const;
  /// The dictionary for new values. If it is empty, they are not compressed.
  [[nodiscard]] std::string newest_dictionary() const;
  [[nodiscard]] Status add_dictionary(rocksdb::DB& db, std::string content);
  /// Replaces all dictionaries by one that is trained on the live values. `rewrite_tables` must pass every table
  /// through a manual compaction. After an error or a crash, the old dictionaries remain. `may_continue` is called
  /// before each value is read.
  [[nodiscard]] Status renew(rocksdb::DB& db, const std::function<Status()>& rewrite_tables,
                             const std::function<bool()>& may_continue);
  /// Decides from which size on values go to blob files. Call it after load() if `db` is writable.
  void set_min_blob_size(rocksdb::DB& db) const;

  [[nodiscard]] bool ShouldFilterTableFileCreation(rocksdb::TableFileCreationReason reason) const override;
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override;
  [[nodiscard]] const char* Name() const override { return "ValueCodec"; }

 private:
  class Encoder;

  [[nodiscard]] std::shared_ptr<Link> oldest() const;
  [[nodiscard]] std::shared_ptr<Link> newest() const;
  [[nodiscard]] const Link* find(const Link& from, std::uint32_t number) const;
  /// The number of the dictionary of a stored value; nullopt if the value is plain.
  [[nodiscard]] std::optional<std::uint32_t> dictionary_of(ByteView stored) const;
  void append(std::shared_ptr<Link> link);
  [[nodiscard]] Status save(rocksdb::DB& db, const Link* kept, const Link& last) const;

  /// Begins each compressed value. It is random and never leaves the store's files, so no plain value begins with it.
  std::string marker_;
  mutable std::mutex mutex_;  ///< guards the two pointers, and Link::newer
  std::shared_ptr<Link> oldest_;
  std::shared_ptr<Link> newest_;
  std::atomic<bool> is_renewing_ = false;
};

}  // namespace quorate::env
