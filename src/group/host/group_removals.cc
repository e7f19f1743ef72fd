#include "group/host/group_removals.h"

#include <utility>

#include "base/assert.h"
#include "group/engine_writer.h"
#include "group/range_groups.h"
#include "group/state_machine/record_space.h"

namespace quorate::group {

using wal::LogOp;

void GroupRemovals::begin(GroupId group, std::unique_ptr<CoreDriver> replica, Generation next, Callback<> removed) {
  // Pass a dummy write sequence number, because the log confirms only frames that have one.
  node_.log.append(group, WriteSeq(1), {{.kind = LogOp::Kind::remove_group, .generation = next}});
  removals_.insert_or_assign(
      group, Removal{.replica = std::move(replica), .removed = removed, .removal_frame = node_.log.added_frames()});
  node_.traces.trace({"group.removal_begun", group.value()});
}

void GroupRemovals::retire(GroupId group, std::unique_ptr<CoreDriver> replica, std::vector<LogOp> tombstone,
                           Callback<> removed) {
  node_.log.end_fetches(group);
  node_.log.append(group, WriteSeq(1), std::move(tombstone));
  removals_.insert_or_assign(group, Removal{.replica = std::move(replica),
                                            .removed = removed,
                                            .removal_frame = node_.log.added_frames(),
                                            .leaves_tombstone = true});
  node_.traces.trace({"group.retirement_begun", group.value()});
}

void GroupRemovals::resume(GroupId group) {
  removals_.try_emplace(group);
  node_.traces.trace({"group.removal_resumed", group.value()});
  delete_records(group);
}

void GroupRemovals::on_durable(GroupId group) {
  const auto found = removals_.find(group);
  if (found == removals_.end() || found->second.removal_frame == 0 ||
      node_.log.durable_frames() < found->second.removal_frame) {
    return;  // the confirmed frame precedes the removal frame, so keep waiting
  }
  found->second.removal_frame = 0;
  delete_records(group);
}

void GroupRemovals::delete_records(GroupId group) {
  QUORATE_ASSERT(removals_.at(group).removal_frame == 0, "the removal is durable before records are deleted", group);
  env::RecordBatch batch;
  batch.erase_range(RecordSpace::first_of(group), RecordSpace::after_all(group));
  if (const Status written = node_.records.write(std::move(batch)); !written) {
    node_.owner.on_fatal(written.error());
    return;
  }
  const auto deleted = Callback<Status>::to<&GroupRemovals::on_deleted>(this, group.value());
  if (is_range(group)) {
    node_.engine->flush_soon(deleted);
  } else {
    node_.records.flush(deleted);
  }
}

void GroupRemovals::on_deleted(std::uint64_t group, Status flushed) {
  if (is_stopped_) {
    return;
  }
  if (!flushed) {
    node_.owner.on_fatal(flushed.error());
    return;
  }
  if (!removals_.at(GroupId(group)).leaves_tombstone) {
    node_.log.append(GroupId(group), WriteSeq(0), {{.kind = LogOp::Kind::remove_group}});
  }
  node_.records.drain(Callback<>::to<&GroupRemovals::on_drained>(this, group));
}

void GroupRemovals::on_drained(std::uint64_t group) {
  if (is_stopped_) {
    return;
  }
  const Callback<> removed = removals_.extract(GroupId(group)).mapped().removed;
  node_.traces.trace({"group.removed", group});
  if (removed) {
    removed();
  }
}

}  // namespace quorate::group
