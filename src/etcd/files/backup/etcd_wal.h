#pragma once
// Reads the write-ahead log of a stopped etcd member: the files in member/wal, in name order.
//
// Invariants:
//   1. The entries have no gaps. A rewritten entry replaces the earlier one and all entries after it.
//   2. A torn last write ends the log. Any other damage is an error.
//   3. The files are untrusted, so every read is bounds-checked.
// A value type, owned by one function. See docs/internals/formats/etcd_log.md for the format.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace quorate::etcd::backup {

struct EtcdEntry {
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  bool changes_members = false;
  std::string data;  ///< an encoded etcdserverpb.InternalRaftRequest, unless it changes members; may be empty
};

/// The ids of an etcd cluster's members.
struct EtcdMembers {
  std::set<std::uint64_t> voters;
  std::set<std::uint64_t> learners;

  bool operator==(const EtcdMembers&) const = default;
};

class EtcdWal {
 public:
  /// Entries up to index `applied` are skipped.
  explicit EtcdWal(std::uint64_t applied) : applied_(applied), last_index_(applied) {}

  /// Reads the next WAL file. Only the last file (`is_last`) may end with an incomplete write.
  [[nodiscard]] Status add_file(ByteView bytes, bool is_last);

  [[nodiscard]] const std::vector<EtcdEntry>& entries() const { return entries_; }
  /// The term of the last entry, even if entries() omits it as already applied; 0 if there is none.
  [[nodiscard]] std::uint64_t last_term() const { return last_term_; }
  [[nodiscard]] std::uint64_t last_index() const { return last_index_; }
  [[nodiscard]] std::uint64_t member_id() const { return member_id_; }
  [[nodiscard]] std::uint64_t cluster_id() const { return cluster_id_; }
  /// True if the log is as `etcdutl snapshot restore` writes it: one entry of term 1 for each member, then a snapshot.
  /// No other log looks like this: a bootstrapped cluster lacks the snapshot, and once etcd has run, an election has
  /// raised the term. Requires that `applied` is 0.
  [[nodiscard]] bool is_only_restored() const;

  /// True if the log begins with the snapshot record written by a restore. No other snapshot has term 1.
  [[nodiscard]] bool began_with_restore() const { return began_with_restore_; }
  [[nodiscard]] std::uint64_t snapshot_index() const { return snapshot_index_; }
  [[nodiscard]] std::uint64_t snapshot_term() const { return snapshot_term_; }
  /// Returns the voters and learners at the end of the log, or nullopt if they are unknown. All WAL files must have
  /// been added. An uncommitted addition is taken into account, but an uncommitted removal is not. `snapshot_file` is
  /// the content of the latest snapshot file, where etcd 3.4 stores its members.
  [[nodiscard]] std::optional<EtcdMembers> members(ByteView snapshot_file) const;
  /// True if the v2 API has keys of clients in `snapshot_file`, or has written one since. All WAL files must have been
  /// added.
  [[nodiscard]] bool has_v2_keys(ByteView snapshot_file) const;

 private:
  [[nodiscard]] Status add_record(ByteView record);
  [[nodiscard]] Status add_entry(ByteView message);
  void track_v2_request(const EtcdEntry& entry);

  std::uint64_t applied_;
  std::uint64_t last_index_;
  std::uint64_t last_term_ = 0;
  std::uint64_t member_id_ = 0;
  std::uint64_t cluster_id_ = 0;
  std::uint64_t current_term_ = 0;
  std::uint64_t snapshot_index_ = 0;
  std::uint64_t snapshot_term_ = 0;
  std::uint64_t commit_ = 0;
  std::uint64_t last_v2_write_ = 0;
  bool began_with_restore_ = false;
  std::string snapshot_members_;                         ///< a raftpb.ConfState; empty before etcd 3.5
  std::map<std::uint64_t, std::string> member_changes_;  ///< each raftpb.ConfChange, by index
  std::uint32_t checksum_ = 0;  ///< running CRC-32C, seeded by the last checksum record and updated with all later data
  std::vector<EtcdEntry> entries_;
};

}  // namespace quorate::etcd::backup
