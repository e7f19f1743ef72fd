#pragma once
// The in-memory index of the log's content for every group. Recovery rebuilds the same table that appending built.
//
// Invariants:
// 1. Applying all frames of the log in order gives this table.
// 2. Payloads in memory take at most cache_bytes, plus those that are not durable yet or were just fetched.
// 3. Each live record is counted once (segment_liveness.h), for the frame that wrote it last.
// Owned by the log, on its loop.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "wal/entry_window.h"
#include "wal/log.h"
#include "wal/segment_liveness.h"

namespace quorate::wal {

/// Describes one disk read that loads payloads: a byte range of one segment, and the entries in that range.
struct FetchPlan {
  struct Item {
    LogIndex index;
    std::uint64_t serial = 0;
    std::uint32_t offset = 0;  ///< the payload's position, relative to FetchPlan::offset
    std::uint32_t size = 0;
    std::uint32_t checksum = 0;
  };
  std::uint64_t sequence = 0;
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
  std::vector<Item> items;  ///< empty: nothing to read
  bool damaged = false;     ///< the first entry's payload is known to be damaged, so nothing is read
};

/// Records of one group that must be rewritten at the tail of the log. A group with many records needs several plans.
struct RewritePlan {
  GroupId group;
  std::vector<LogOp> ops;
  std::uint64_t bytes = 0;
  std::optional<LogIndex> missing;    ///< if set, `ops` is empty and the payload at this index must be fetched first
  std::pair<GroupId, LogIndex> next;  ///< the group and index at which the next plan starts
};

class LogTable {
 public:
  LogTable(Liveness& liveness, std::uint64_t cache_bytes) : liveness_(liveness), cache_bytes_(cache_bytes) {}

  /// Applies one frame, and takes the payloads out of `ops`. `checksums` has one value per put, in order.
  void apply(GroupId group, std::vector<LogOp>& ops, std::uint64_t serial, std::span<const std::uint32_t> checksums);
  /// Records where the payload of entry `index`, written by frame `serial`, lies within its segment.
  void place(GroupId group, LogIndex index, std::uint64_t serial, std::uint32_t offset);
  /// Marks the payload that frame `serial` wrote at `index` as damaged, and drops it so that it is never returned.
  void mark_damaged(GroupId group, LogIndex index, std::uint64_t serial);
  /// Evicts the oldest payloads while the cache is over its limit. Only payloads of frames with serials up to `durable`
  /// are evicted.
  void evict(std::uint64_t durable, std::optional<std::uint8_t> kept_kind = std::nullopt);

  [[nodiscard]] Generation generation_of(GroupId group) const;
  [[nodiscard]] Buffer state_of(GroupId group) const;
  [[nodiscard]] std::uint64_t groups_with_entries() const { return groups_with_entries_; }
  [[nodiscard]] std::optional<Term> term_of(GroupId group, LogIndex index) const;
  [[nodiscard]] std::optional<std::uint32_t> checksum_of(GroupId group, LogIndex index) const;
  [[nodiscard]] bool is_payload_of(GroupId group, EntryId id, ByteView payload) const;
  [[nodiscard]] LogIndex tail_begin(GroupId group, std::uint64_t max_entries, std::uint64_t max_bytes) const;
  [[nodiscard]] bool cached(GroupId group, LogIndex first, LogIndex last, std::size_t max_bytes,
                            std::vector<LogEntry>& out) const;
  /// Plans one read for the first run of entries from `first` on that are not in memory: about `max_bytes` at most, but
  /// at least one entry.
  [[nodiscard]] FetchPlan plan_fetch(GroupId group, LogIndex first, LogIndex last, std::size_t max_bytes) const;
  /// plan_check() plans one disk read of about `max_bytes`, to verify stored payloads, including cached ones. The read
  /// begins after `last_checked` in (group, index) order, and covers only frames up to `durable`. Pass the result's
  /// `last` as the next `last_checked`. If `last` is unset, no payloads are left.
  struct CheckPlan {
    FetchPlan read;
    std::optional<std::pair<GroupId, LogIndex>> last;
  };
  [[nodiscard]] CheckPlan plan_check(std::pair<GroupId, LogIndex> last_checked, std::size_t max_bytes,
                                     std::uint64_t durable) const;
  /// Stores a payload that was read. Ignored if the entry was replaced in the meantime.
  void install(GroupId group, LogIndex index, std::uint64_t serial, Buffer payload);

  /// Plans the move of live records out of frames with serials below `serial`. The plan covers the first group at or
  /// after `from` that has such records. It has at most about `max_bytes`, but at least one record.
  [[nodiscard]] std::optional<RewritePlan> plan_rewrite(std::pair<GroupId, LogIndex> from, std::uint64_t serial,
                                                        std::uint64_t max_bytes) const;

  /// The parts of a group that were completely rewritten since a given frame, and so depend on no earlier frame.
  struct Rewritten {
    /// True if both the group's state and its record of lost data (the cell with the empty key) were rewritten.
    bool state = false;
    bool log = false;  ///< the group's log was reset; appending alone does not replace lost entries
  };
  [[nodiscard]] Rewritten rewritten_since(GroupId group, std::uint64_t serial) const;

  [[nodiscard]] std::vector<RecoveredGroup> recovered() const;

 private:
  struct Record {
    Buffer blob;
    std::uint64_t serial = 0;  ///< serial number of the frame that holds the record; 0: no record
  };
  struct Group {
    Record state;
    Record base;  ///< the membership at the start of the log: the `blob` of the last discard_below or reset_to
    EntryId base_id;
    /// The serial of the last frame that emptied the log, if that is still in effect; else 0.
    std::uint64_t reset_serial = 0;
    Generation generation;
    bool is_removed = false;  ///< true if the group was removed; the log then keeps only its generation, in `base`
    EntryWindow entries;
    /// The highest index that was omitted from `entries` because a very large gap separated it from the other indexes;
    /// usually none.
    LogIndex left_out;
    std::map<std::string, Record, std::less<>> cells;
  };
  struct Cached {
    GroupId group;
    LogIndex index;
    std::uint64_t serial = 0;
  };

  /// Null if the group is not in the table.
  [[nodiscard]] Group* find(GroupId id) const;
  [[nodiscard]] Group& find_or_add(GroupId id);
  void remove(GroupId id, Generation generation, std::uint64_t serial);
  void remove_record(const Record& record, std::size_t extra);
  void set_record(Record& record, const Buffer& blob, std::size_t extra, std::uint64_t serial);
  void set_base(Group& group, const LogOp& op, std::uint64_t serial);
  void put(GroupId id, Group& group, LogEntry& entry, std::uint64_t serial, std::uint32_t checksum);
  void forget(const EntrySlot& slot);
  void remember(GroupId group, LogIndex index, const EntrySlot& slot);
  [[nodiscard]] EntrySlot* find(GroupId group, LogIndex index, std::uint64_t serial);
  /// Adds the slot's payload to the plan. Returns false, without adding it, if the payload cannot be part of the same
  /// disk read.
  [[nodiscard]] bool add_to(FetchPlan& plan, std::uint64_t& high, LogIndex index, const EntrySlot& slot,
                            std::size_t max_bytes) const;
  [[nodiscard]] static RewritePlan plan_group(GroupId id, const Group& group, LogIndex from, std::uint64_t serial,
                                              std::uint64_t max_bytes);

  Liveness& liveness_;
  const std::uint64_t cache_bytes_;
  std::map<GroupId, Group> groups_;
  std::unordered_map<std::uint64_t, Group*> by_id_;  ///< index of `groups_` for the lookup in each write
  std::uint64_t groups_with_entries_ = 0;
  std::deque<Cached> cached_;  ///< payloads in memory, oldest first; may also list entries that were removed since
  std::uint64_t cached_bytes_ = 0;
  std::uint64_t cached_count_ = 0;
};

}  // namespace quorate::wal
