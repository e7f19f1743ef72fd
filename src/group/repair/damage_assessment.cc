#include "group/repair/damage_assessment.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "codec/added_fields.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "consensus/contract/core.h"
#include "consensus/contract/membership_codec.h"
#include "group/restored_log.h"

namespace quorate::group {
namespace {

using consensus::EntryKind;
using consensus::Loss;
using wal::LogEntry;
using wal::LogOp;
using wal::RecoveredGroup;

constexpr std::uint8_t kNoteVersion = 1;
constexpr std::uint8_t kTombstoneVersion = 2;  ///< marks the loss record of a replica that has left the node
constexpr std::string_view kPersistedCommitCell = "commit";

/// Builds the log operation that records a data loss. It stores the loss in the log's key-value cell with the empty
/// key, which is reserved for the runtime.
LogOp note_of(const Loss& loss, std::uint8_t version = kNoteVersion) {
  codec::Writer writer;
  writer.u8(version);
  writer.u8(static_cast<std::uint8_t>(loss.kind));
  writer.varint(loss.end.index.value());
  writer.varint(loss.end.term.value());
  return {.kind = LogOp::Kind::set_cell, .blob = writer.take_buffer()};
}

/// Removes and returns the loss that an earlier incarnation recorded. An unreadable record counts as the most severe
/// loss.
Loss take_note(RecoveredGroup& group) {
  const auto note = std::ranges::find_if(group.cells, [](const auto& cell) { return cell.first.empty(); });
  if (note == group.cells.end()) {
    return {};
  }
  const Buffer bytes = note->second;
  group.cells.erase(note);
  codec::Reader reader(bytes.view());
  const std::uint8_t version = reader.u8();
  const std::uint8_t kind = reader.u8();
  const LogIndex index(reader.varint());
  const Term term(reader.varint());
  const bool has_unknown_version = version != kNoteVersion && version != kTombstoneVersion;
  if (has_unknown_version || kind > static_cast<std::uint8_t>(Loss::Kind::promises) ||
      !codec::skip_added_fields(reader)) {
    return {.kind = Loss::Kind::promises, .end = {}};
  }
  return {.kind = static_cast<Loss::Kind>(kind), .end = {index, term}};
}

bool is_configuration(const LogEntry& entry) {
  return entry.kind == static_cast<std::uint8_t>(EntryKind::configuration);
}

/// Makes the log begin after `applied`. Returns false if the log lacks that entry, or if a membership up to there is
/// unreadable.
bool begin_after(RecoveredGroup& group, LogIndex applied) {
  while (!group.entries.empty() && group.entries.front().id.index <= applied) {
    const LogEntry& entry = group.entries.front();
    if (is_configuration(entry)) {
      const auto read = consensus::decode_configuration(entry.payload.view());
      if (std::ranges::binary_search(group.unreadable, entry.id.index) || !read) {
        return false;
      }
      group.discarded_blob = consensus::encode_membership(read->membership);
    }
    group.discarded = entry.id;
    group.entries.erase(group.entries.begin());
  }
  return group.discarded.index == applied;
}

EntryId end_of(const RecoveredGroup& group) {
  return group.entries.empty() ? group.discarded : group.entries.back().id;
}

/// True if any entry up to `applied` is missing. The last index does not show that, because some protocols allow gaps.
bool lacks_applied(const RecoveredGroup& group, LogIndex applied) {
  const auto index_of = [](const LogEntry& entry) { return entry.id.index; };
  const auto later = std::ranges::upper_bound(group.entries, applied, {}, index_of);
  const auto present = static_cast<std::uint64_t>(later - group.entries.begin());
  return applied.value() > group.discarded.index.value() + present;
}

/// Repairs a log in which the ids of all entries are known, but some payloads are damaged.
void log_repair_around_payloads(RecoveredGroup& group, LogIndex applied, LogRepair& result) {
  const EntryId end = end_of(group);
  if (group.unreadable.front() <= applied) {
    if (!begin_after(group, applied)) {
      result.starts_uninitialized = true;
      result.loss = worse_of(result.loss, {.kind = Loss::Kind::tail, .end = end});
      return;
    }
    result.ops.push_back({.kind = LogOp::Kind::discard_below,
                          .entry = {.id = group.discarded},
                          .generation = group.generation,
                          .blob = group.discarded_blob});
  }
  const auto bad = std::ranges::upper_bound(group.unreadable, applied);
  if (bad != group.unreadable.end()) {
    const auto cut = std::ranges::lower_bound(group.entries, *bad, {}, [](const LogEntry& e) { return e.id.index; });
    group.entries.erase(cut, group.entries.end());
    result.ops.push_back({.kind = LogOp::Kind::truncate_from, .entry = {.id = {*bad, Term()}}});
    result.loss = worse_of(result.loss, {.kind = Loss::Kind::tail, .end = end});
  }
}

}  // namespace

Loss worse_of(const Loss& a, const Loss& b) {
  return {.kind = std::max(a.kind, b.kind),
          .end = std::pair(a.end.term, a.end.index) < std::pair(b.end.term, b.end.index) ? b.end : a.end};
}

LogRepair repair_log(RecoveredGroup& group, LogIndex applied, bool records_quarantined) {
  LogRepair result{.loss = take_note(group)};
  if (group.log_lost) {
    result.starts_uninitialized = true;
    result.loss = worse_of(result.loss, {.kind = Loss::Kind::promises, .end = group.lost_end});
    return result;
  }
  if (group.state_lost) {
    result.loss = worse_of(result.loss, {.kind = Loss::Kind::promises, .end = end_of(group)});
    result.ops.push_back({.kind = LogOp::Kind::set_state, .blob = group.state});
  }
  if (records_quarantined && applied < group.discarded.index) {
    result.starts_uninitialized = true;
    result.loss = worse_of(result.loss, {.kind = Loss::Kind::tail, .end = end_of(group)});
    return result;
  }
  if (lacks_applied(group, applied)) {
    const EntryId end = end_of(group);
    result.starts_uninitialized = true;
    result.loss =
        worse_of(result.loss, {.kind = Loss::Kind::promises, .end = {std::max(applied, end.index), end.term}});
    return result;
  }
  if (!group.unreadable.empty()) {
    log_repair_around_payloads(group, applied, result);
  }
  if (!result.starts_uninitialized && !result.ops.empty()) {
    result.ops.push_back(note_of(result.loss));
  }
  return result;
}

void reset_to_uninitialized(RecoveredGroup& group, LogRepair& repair_log, Generation unused) {
  group.discarded = {};
  group.discarded_blob = {};
  group.generation = unused;
  group.entries.clear();
  group.unreadable.clear();
  repair_log.ops = {{.kind = LogOp::Kind::reset_to, .generation = unused},
                    {.kind = LogOp::Kind::set_state, .blob = group.state},
                    note_of(repair_log.loss)};
}

void reset_to_bootstrapped(RecoveredGroup& group, LogRepair& repair_log, const consensus::Membership& members,
                           Buffer first_state) {
  if (repair_log.loss.kind == Loss::Kind::tail && repair_log.loss.end.index <= kRestoredEntry.index) {
    repair_log.loss = {};
  }
  if (group.state.empty()) {
    group.state = std::move(first_state);
  }
  group.discarded = kRestoredEntry;
  group.discarded_blob = consensus::encode_membership(members);
  group.generation = kFirstGeneration;
  group.entries.clear();
  group.unreadable.clear();
  repair_log.ops = restored_log(members, group.state);
  repair_log.ops.push_back(note_of(repair_log.loss));
}

Loss loss_without_entries(RecoveredGroup group) {
  const EntryId end = group.log_lost ? group.lost_end : end_of(group);
  const bool is_damaged = group.log_lost || group.state_lost;
  return worse_of(take_note(group), {.kind = is_damaged ? Loss::Kind::promises : Loss::Kind::tail, .end = end});
}

Tombstone make_tombstone(GroupId group, Buffer state, const Loss& loss, Generation unused) {
  const bool has_lost_nothing = loss.kind == Loss::Kind::tail && loss.end.index.is_none();
  const LogOp note = note_of(has_lost_nothing ? Loss() : loss, kTombstoneVersion);
  return {.frame = {{.kind = LogOp::Kind::reset_to, .generation = unused},
                    {.kind = LogOp::Kind::set_state, .blob = state},
                    note},
          .logged = {.group = group, .state = state, .generation = unused, .cells = {{note.key, note.blob}}}};
}

bool is_tombstone(const RecoveredGroup& group) {
  return std::ranges::any_of(group.cells, [](const auto& cell) {
    return cell.first.empty() && codec::Reader(cell.second.view()).u8() == kTombstoneVersion;
  });
}

std::vector<LogOp> persisted_commit_frame(LogIndex index) {
  codec::Writer writer;
  writer.varint(index.value());
  return {{.kind = LogOp::Kind::set_cell, .key = Buffer::copy_of(kPersistedCommitCell), .blob = writer.take_buffer()}};
}

LogIndex take_persisted_commit(RecoveredGroup& group) {
  const auto cell =
      std::ranges::find_if(group.cells, [](const auto& one) { return one.first.view() == kPersistedCommitCell; });
  if (cell == group.cells.end()) {
    return {};
  }
  const LogIndex index(codec::Reader(cell->second.view()).varint());
  group.cells.erase(cell);
  return index;
}

std::vector<LogOp> loss_repaired_frame() { return {note_of({})}; }

}  // namespace quorate::group
