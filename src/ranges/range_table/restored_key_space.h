#pragma once
// Writes one member's records of a key space from a backup: the range table, and the ranges that the member hosts.
//
// Invariant: the table depends only on the backup and on the list of members, so all members write the same one.
// All states are at log index 1, like that of a range which a split has just created. Blocking; owned by the command.

#include <span>
#include <vector>

#include "env/record_store.h"
#include "ranges/store/record_format.h"

namespace quorate::ranges {

class RestoredKeySpace {
 public:
  struct Plan {
    GroupId table;
    mvcc::Timestamp timestamp = 0;   ///< of a transactional backup; 0 if it is raw
    std::vector<Descriptor> ranges;  ///< in key order; only Descriptor::start and is_manual_split are set
    std::vector<NodeId> members;
    NodeId self;
  };

  RestoredKeySpace(Plan plan, env::RecordStore& records);

  /// Adds a user's key. Keys ascend.
  [[nodiscard]] Status add(ByteView key, const records::Value& value);
  [[nodiscard]] Status finish();
  [[nodiscard]] std::span<const Descriptor> ranges() const { return plan_.ranges; }

 private:
  [[nodiscard]] KeySpaceKind kind() const {
    return plan_.timestamp == 0 ? KeySpaceKind::raw : KeySpaceKind::transactional;
  }
  [[nodiscard]] const Descriptor& range() const { return plan_.ranges[current_]; }
  void put(records::Kind record_kind, ByteView key, Buffer value);
  void put_pair(records::Kind record_kind, ByteView key, const records::Value& value);
  void end_range();
  void put_table();

  Plan plan_;
  env::RecordStore& records_;
  env::RecordBatch batch_;
  std::size_t current_ = 0;
  RangeEstimates estimates_;  ///< of the current range
};

}  // namespace quorate::ranges
