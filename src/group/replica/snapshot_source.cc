#include "group/replica/snapshot_source.h"

#include <algorithm>

#include "base/assert.h"
#include "group/range_groups.h"
#include "group/state_machine/record_space.h"

namespace quorate::group {

void SnapshotSource::send(NodeId to, LogIndex min_index) {
  QUORATE_ASSERT(state_.engine.written >= min_index, "the engine has everything that the log discarded", group_,
                 state_.engine.written, min_index);
  if (state_.files != nullptr) {
    open_files(to, min_index, false);
    return;
  }
  const auto granted = Callback<>::to<&SnapshotSource::on_slot>(this, to.value());
  if (!is_range(group_) || sender_.claim_slot(to, granted)) {
    send_records(to, false);
  }
}

/// Called when a snapshot slot is granted, possibly after a long wait. The view of the records is pinned only now, so
/// that the snapshot is as recent as possible.
void SnapshotSource::on_slot(std::uint64_t number) {
  const NodeId to(number);
  if (node_.is_linked(to) && state_.core->status().membership.contains(to)) {
    send_records(to, false);
  } else {
    sender_.cancel_claim(to);
  }
}

void SnapshotSource::offer(NodeId to, LogIndex index, bool replaces_payloads) {
  if (sender_.index_for(to) || openings_.contains(to)) {
    return;
  }
  if (state_.files != nullptr) {
    open_files(to, index, replaces_payloads);
  } else if (state_.engine.written >= index) {
    send_records(to, replaces_payloads);
  }
}

/// Asks the state machine to prepare a snapshot for `to`. That may take minutes, so the transfer and its timeouts begin
/// only when the files are ready.
void SnapshotSource::open_files(NodeId to, LogIndex min_index, bool replaces_payloads) {
  openings_[to] = {min_index, replaces_payloads};
  if (sender_.waits_for_space(to)) {
    node_.loop.defer(Callback<>::to<&SnapshotSource::skip>(this, to.value()));
    return;
  }
  state_.files->open_snapshot(
      std::max(min_index, state_.log.discarded().index),
      Callback<std::shared_ptr<SnapshotFile>>::to<&SnapshotSource::on_files_opened>(this, to.value()));
}

void SnapshotSource::on_files_opened(std::uint64_t number, std::shared_ptr<SnapshotFile> file) {
  const NodeId to(number);
  const auto opening = openings_.extract(to);
  if (opening.empty()) {
    return;
  }
  const auto [min_index, replaces_payloads] = opening.mapped();
  const LogIndex index = file == nullptr ? LogIndex() : file->index();
  if (!index.is_none() && index >= std::max(min_index, state_.log.discarded().index)) {
    const EntryId id{index, state_.log.term_at(index)};
    QUORATE_ASSERT(!id.term.is_none(), "the log knows the term of a saved state", group_, index);
    sender_.begin(to,
                  {.id = id,
                   .membership = state_.log.membership_at(index),
                   .replaces_payloads = replaces_payloads,
                   .lineage = lineage_up_to(id),
                   .size_bytes = file->size_bytes()},
                  file);
  } else if (!replaces_payloads) {
    on_failed_(consensus::SnapshotSent{.to = to, .delivered = false, .index = LogIndex()});
  }
}

/// Sends the group's records in the storage engine as a snapshot, at the last index that was written to the engine.
void SnapshotSource::send_records(NodeId to, bool replaces_payloads) {
  const LogIndex index = state_.engine.written;
  const Term term = state_.log.term_at(index);
  QUORATE_ASSERT(!term.is_none(), "the log knows the term of the engine's last entry", group_, index);
  const RecordSpace space{group_, state_.receiver.present()};
  sender_.begin(to,
                {.id = {index, term},
                 .membership = state_.log.membership_at(index),
                 .replaces_payloads = replaces_payloads,
                 .lineage = lineage_up_to({index, term})},
                node_.records.scan(space.first().view(), space.end_key().view()));
}

}  // namespace quorate::group
