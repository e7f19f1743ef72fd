#pragma once
// One key of the index. Its latest version is stored inline; older ones are in a list that most keys never need.
//
// Invariants:
//   1. Versions are in ascending order of revision.
//   2. A generation begins with a put and ends with a tombstone. Compaction removes only the oldest versions, so the
//      remaining versions of a generation are consecutive.
//   3. An entry does not move while it is in the index, because leases point to it.
//   4. erase() allocates nothing, so a full member can delete all its keys. The deleted version stays inline.
// The key's bytes follow the entry in the same allocation: 72 bytes plus the key. Owned by KeyIndex.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"

namespace quorate::etcd::store {

/// Identifies a record: the main revision of its command, and its number among the command's changes.
struct Revision {
  std::int64_t main = 0;
  std::int64_t sub = 0;
  friend auto operator<=>(const Revision&, const Revision&) = default;
};

/// The data that the index stores about one record.
struct Version {
  std::int64_t main = 0;
  std::uint32_t sub = 0;
  std::uint32_t size_bytes = 0;  ///< size of the record in the store
  /// CRC-32C of the encoded KeyValue, so that state hashes cover values without reading them.
  std::uint32_t checksum = 0;
  bool tombstone = false;

  [[nodiscard]] Revision revision() const { return {main, sub}; }
};

/// A Version, plus the fields `create_revision` and `version` of the corresponding etcd KeyValue.
struct VersionInfo {
  Version at;
  std::int64_t create_revision = 0;
  std::int64_t version = 0;
};

class KeyEntry {
 public:
  KeyEntry(const KeyEntry&) = delete;
  KeyEntry& operator=(const KeyEntry&) = delete;
  [[nodiscard]] static KeyEntry* make(ByteView key);
  static void destroy(KeyEntry* entry);

  [[nodiscard]] ByteView key() const { return {bytes(), key_size_}; }
  [[nodiscard]] bool is_live() const { return version_ != 0 && !latest_.tombstone; }
  [[nodiscard]] const Version& latest() const { return latest_; }
  [[nodiscard]] std::int64_t create_revision() const { return is_live() ? create_revision_ : 0; }  ///< 0 if not live
  [[nodiscard]] std::int64_t version() const { return is_live() ? version_ : 0; }                  ///< 0 if not live
  [[nodiscard]] VersionInfo latest_info() const { return {latest_, create_revision(), version()}; }
  [[nodiscard]] std::int64_t lease() const { return is_live() ? lease_or_deleted_main_ : 0; }
  /// The key must be live.
  void set_lease(std::int64_t lease);
  /// The memory of the list of older versions.
  [[nodiscard]] std::uint64_t history_bytes() const;

  /// Adds a put as the latest version, with the create_revision and version of its KeyValue.
  void put(const Version& at, std::int64_t create_revision, std::int64_t version);
  /// Adds a tombstone as the latest version. The entry must already have a version, except during recovery.
  void erase(const Version& at);

  /// Finds the version that a read at main revision `revision` sees. False if the key does not exist at that revision.
  [[nodiscard]] bool find_at(std::int64_t revision, VersionInfo& out) const;
  /// The version before revision `at`, including tombstones.
  [[nodiscard]] std::optional<Version> before(Revision at) const;
  /// The first version at or after revision `at`, including tombstones.
  [[nodiscard]] std::optional<Version> first_from(Revision at) const;
  [[nodiscard]] std::size_t version_count() const;
  /// The number of versions up to main revision `revision`.
  [[nodiscard]] std::size_t count_up_to(std::int64_t revision) const;

  /// The number of oldest versions that a compaction at `revision` removes. That is all of them if the key was deleted
  /// before `revision` and not recreated.
  [[nodiscard]] std::size_t obsolete_at(std::int64_t revision) const;
  /// True if a compaction at `revision` keeps this version, which must be one of the entry's.
  [[nodiscard]] bool is_kept(const Version& version, std::int64_t revision) const;
  /// Removes the `count` oldest versions. At least one version must remain.
  void drop_oldest(std::size_t count);
  /// The i-th oldest version.
  [[nodiscard]] Version version_at(std::size_t i) const;
  /// The i-th oldest version, which must not be a tombstone, with etcd's `create_revision` and `version` fields.
  [[nodiscard]] VersionInfo info_at(std::size_t i) const;

 private:
  struct Generation {
    std::int64_t create_revision = 0;
    std::int64_t version = 0;  ///< the key's version after the last put of this generation
    std::uint64_t end = 0;     ///< ordinal of the generation's tombstone among all versions that the key ever had
  };
  struct History {
    std::vector<Version> versions;   ///< the versions that are not inline, oldest first, after `skipped` removed ones
    std::vector<Generation> closed;  ///< the finished generations, oldest first
    std::uint64_t dropped = 0;  ///< number of versions that compaction removed, which is also the ordinal of older()[0]
    std::size_t skipped = 0;    ///< less than half of `versions`, so that a removal costs only what it removes

    [[nodiscard]] std::span<const Version> older() const { return std::span(versions).subspan(skipped); }
  };

  explicit KeyEntry(ByteView key);
  ~KeyEntry() = default;
  [[nodiscard]] const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }
  [[nodiscard]] std::size_t older_count() const { return history_ ? history_->older().size() : 0; }
  /// True if the latest version is a tombstone, and the put before it is inline.
  [[nodiscard]] bool has_deleted() const { return version_ != 0 && latest_.tombstone; }
  [[nodiscard]] Version deleted() const {
    return {lease_or_deleted_main_, deleted_sub_, deleted_size_bytes_, deleted_checksum_};
  }
  void push_latest_down();

  Version latest_;
  // These two describe the inline put, which is live or deleted. Without one, `version_` is 0.
  std::int64_t create_revision_ = 0;
  std::int64_t version_ = 0;
  std::int64_t lease_or_deleted_main_ = 0;
  std::unique_ptr<History> history_;
  std::uint32_t key_size_ = 0;
  std::uint32_t deleted_sub_ = 0;
  std::uint32_t deleted_size_bytes_ = 0;
  std::uint32_t deleted_checksum_ = 0;
};

}  // namespace quorate::etcd::store
