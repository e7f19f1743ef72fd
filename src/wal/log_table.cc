#include "wal/log_table.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "codec/crc32c.h"

namespace quorate::wal {
namespace {

constexpr std::size_t kEntryOverhead = 16;  // approximate size of an entry in the log without its payload
constexpr std::size_t kBaseOverhead = 24;
constexpr std::size_t kLargestFetch = 4U << 20;  // limit for one read, including gaps

std::size_t live_bytes(const EntrySlot& slot) { return slot.size + kEntryOverhead; }

}  // namespace

void LogTable::apply(GroupId id, std::vector<LogOp>& ops, std::uint64_t serial,
                     std::span<const std::uint32_t> checksums) {
  using Kind = LogOp::Kind;
  if (ops.size() == 1 && ops.front().kind == Kind::remove_group) {
    remove(id, ops.front().generation, serial);
    return;
  }
  Group& group = find_or_add(id);
  group.is_removed = false;
  groups_with_entries_ -= group.entries.empty() ? 0U : 1U;
  std::size_t puts = 0;
  for (LogOp& op : ops) {
    switch (op.kind) {
      case Kind::set_state: set_record(group.state, op.blob, 0, serial); break;
      case Kind::put: put(id, group, op.entry, serial, checksums[puts++]); break;
      case Kind::truncate_from:
        group.entries.truncate_from(op.entry.id.index, [this](const EntrySlot& slot) { forget(slot); });
        break;
      case Kind::discard_below:
        if (op.entry.id.index >= group.base_id.index) {
          set_base(group, op, serial);  // the base record includes the generation, so no older frame is needed
          group.entries.discard_up_to(op.entry.id.index, [this](const EntrySlot& slot) { forget(slot); });
        }
        break;
      case Kind::reset_to:
        group.entries.truncate_from(LogIndex(0), [this](const EntrySlot& slot) { forget(slot); });
        set_base(group, op, serial);
        group.reset_serial = serial;
        group.left_out = {};
        break;
      case Kind::restore_base: set_base(group, op, serial); break;
      case Kind::set_cell: {
        const auto [cell, inserted] = group.cells.try_emplace(std::string(op.key.view()));
        set_record(cell->second, op.blob, op.key.size(), serial);
        break;
      }
      case Kind::remove_group: QUORATE_UNREACHABLE("a group is removed by a frame of its own", id);
    }
  }
  groups_with_entries_ += group.entries.empty() ? 0U : 1U;
}

LogTable::Group* LogTable::find(GroupId id) const {
  const auto found = by_id_.find(id.value());
  return found == by_id_.end() ? nullptr : found->second;
}

LogTable::Group& LogTable::find_or_add(GroupId id) {
  Group*& group = by_id_[id.value()];
  if (group == nullptr) {
    group = &groups_[id];
  }
  return *group;
}

void LogTable::remove(GroupId id, Generation generation, std::uint64_t serial) {
  if (Group* found = find(id)) {
    Group& group = *found;
    groups_with_entries_ -= group.entries.empty() ? 0U : 1U;
    group.entries.truncate_from(LogIndex(0), [this](const EntrySlot& slot) { forget(slot); });
    remove_record(group.state, 0);
    remove_record(group.base, kBaseOverhead);
    for (const auto& [key, cell] : group.cells) {
      remove_record(cell, key.size());
    }
    by_id_.erase(id.value());
    groups_.erase(id);
  }
  if (!generation.is_none()) {
    Group& group = find_or_add(id);
    group.is_removed = true;
    group.reset_serial = serial;
    set_base(group, {.kind = LogOp::Kind::remove_group, .generation = generation}, serial);
  }
}

void LogTable::remove_record(const Record& record, std::size_t extra) {
  if (record.serial != 0) {
    liveness_.remove(record.serial, record.blob.size() + extra);
  }
}

void LogTable::set_record(Record& record, const Buffer& blob, std::size_t extra, std::uint64_t serial) {
  remove_record(record, extra);
  record = {blob, serial};
  liveness_.add(serial, blob.size() + extra);
}

void LogTable::set_base(Group& group, const LogOp& op, std::uint64_t serial) {
  group.base_id = op.entry.id;
  group.generation = op.generation;
  set_record(group.base, op.blob, kBaseOverhead, serial);
}

/// Adds an entry. If a huge index gap separates it from the existing entries, the side with the lower indexes is
/// obsolete and is dropped. Recovery sees such a gap in two cases: the frame that emptied the log in between was lost,
/// or an old entry was copied to a newer segment and only a later frame discards it.
void LogTable::put(GroupId id, Group& group, LogEntry& entry, std::uint64_t serial, std::uint32_t checksum) {
  if (group.entries.is_far_above(entry.id.index)) {
    group.left_out = std::max(group.left_out, group.entries.end().previous());
    group.entries.truncate_from(LogIndex(0), [this](const EntrySlot& slot) { forget(slot); });
  } else if (group.entries.is_far_below(entry.id.index)) {
    group.left_out = std::max(group.left_out, entry.id.index);
    return;
  }
  EntrySlot& slot = group.entries.at(entry.id.index);
  if (slot.serial != 0) {
    forget(slot);
  }
  slot = {.term = entry.id.term,
          .serial = serial,
          .size = static_cast<std::uint32_t>(entry.payload.size()),
          .checksum = checksum,
          .kind = entry.kind,
          .payload = std::move(entry.payload)};
  liveness_.add(serial, live_bytes(slot));
  remember(id, entry.id.index, slot);
}

void LogTable::forget(const EntrySlot& slot) {
  liveness_.remove(slot.serial, live_bytes(slot));
  if (slot.in_memory && slot.size != 0) {
    cached_bytes_ -= slot.size;
    --cached_count_;
  }
}

void LogTable::remember(GroupId group, LogIndex index, const EntrySlot& slot) {
  if (slot.size == 0) {
    return;  // an empty payload takes no cache space, so it is not tracked
  }
  cached_bytes_ += slot.size;
  ++cached_count_;
  cached_.push_back({group, index, slot.serial});
  if (cached_.size() > 2 * cached_count_ + 1024) {
    std::erase_if(cached_, [this](const Cached& entry) {
      const EntrySlot* found = find(entry.group, entry.index, entry.serial);
      return found == nullptr || !found->in_memory;
    });
  }
}

EntrySlot* LogTable::find(GroupId group, LogIndex index, std::uint64_t serial) {
  Group* found = find(group);
  if (found == nullptr) {
    return nullptr;
  }
  EntrySlot* slot = found->entries.find(index);
  return slot == nullptr || slot->serial != serial ? nullptr : slot;
}

void LogTable::place(GroupId group, LogIndex index, std::uint64_t serial, std::uint32_t offset) {
  if (EntrySlot* slot = find(group, index, serial)) {
    slot->offset = offset;
  }
}

void LogTable::mark_damaged(GroupId group, LogIndex index, std::uint64_t serial) {
  EntrySlot* slot = find(group, index, serial);
  if (slot == nullptr || slot->damaged) {
    return;
  }
  if (slot->in_memory && slot->size != 0) {
    cached_bytes_ -= slot->size;
    --cached_count_;
  }
  slot->in_memory = false;
  slot->payload = {};
  slot->damaged = true;
}

void LogTable::evict(std::uint64_t durable, std::optional<std::uint8_t> kept_kind) {
  while (cached_bytes_ > cache_bytes_ && !cached_.empty() && cached_.front().serial <= durable) {
    const Cached oldest = cached_.front();
    cached_.pop_front();
    EntrySlot* slot = find(oldest.group, oldest.index, oldest.serial);
    if (slot != nullptr && slot->in_memory && slot->kind != kept_kind) {
      cached_bytes_ -= slot->size;
      --cached_count_;
      slot->in_memory = false;
      slot->payload = {};
    }
  }
}

Generation LogTable::generation_of(GroupId group) const {
  const Group* found = find(group);
  return found == nullptr ? Generation() : found->generation;
}

Buffer LogTable::state_of(GroupId group) const {
  const Group* found = find(group);
  return found == nullptr ? Buffer() : found->state.blob;
}

std::optional<Term> LogTable::term_of(GroupId group, LogIndex index) const {
  const Group* found = find(group);
  if (found == nullptr) {
    return std::nullopt;
  }
  const EntrySlot* slot = found->entries.find(index);
  return slot == nullptr ? std::nullopt : std::optional(slot->term);
}

std::optional<std::uint32_t> LogTable::checksum_of(GroupId group, LogIndex index) const {
  const Group* found = find(group);
  const EntrySlot* slot = found == nullptr ? nullptr : found->entries.find(index);
  return slot == nullptr ? std::nullopt : std::optional(slot->checksum);
}

bool LogTable::is_payload_of(GroupId group, EntryId id, ByteView payload) const {
  const Group* found = find(group);
  const EntrySlot* slot = found == nullptr ? nullptr : found->entries.find(id.index);
  if (slot == nullptr || slot->term != id.term) {
    return false;
  }
  return slot->size == payload.size() && slot->checksum == codec::crc32c(payload);
}

LogIndex LogTable::tail_begin(GroupId group, std::uint64_t max_entries, std::uint64_t max_bytes) const {
  const Group* found = find(group);
  if (found == nullptr || found->entries.empty()) {
    return {};
  }
  const EntryWindow& entries = found->entries;
  LogIndex begin = entries.end();
  for (std::uint64_t bytes = 0; max_entries > 0 && begin > entries.first(); --max_entries) {
    const EntrySlot* slot = entries.find(begin.previous());
    bytes += slot == nullptr ? 0 : slot->size + kEntryOverhead;
    if (bytes > max_bytes) {
      break;
    }
    begin = begin.previous();
  }
  return begin;
}

bool LogTable::cached(GroupId group, LogIndex first, LogIndex last, std::size_t max_bytes,
                      std::vector<LogEntry>& out) const {
  const Group* found = find(group);
  if (found == nullptr) {
    return false;
  }
  std::size_t bytes = 0;
  for (LogIndex index = first; index <= last; index = index.next()) {
    const EntrySlot* slot = found->entries.find(index);
    if (slot == nullptr || !slot->in_memory) {
      return index != first;
    }
    bytes += slot->size;
    if (bytes > max_bytes && index != first) {
      return true;
    }
    out.push_back({.id = {index, slot->term}, .kind = slot->kind, .payload = slot->payload});
  }
  return true;
}

/// Adds an entry to `plan`; false if it does not fit in the same disk read. Until close_plan(), `plan.offset` is the
/// lowest offset so far, and the items' offsets count from the segment's beginning.
bool LogTable::add_to(FetchPlan& plan, std::uint64_t& high, LogIndex index, const EntrySlot& slot,
                      std::size_t max_bytes) const {
  const std::uint64_t sequence = liveness_.segment_of(slot.serial);
  const std::uint64_t low = plan.items.empty() ? slot.offset : std::min<std::uint64_t>(plan.offset, slot.offset);
  const std::uint64_t end = std::max<std::uint64_t>(high, std::uint64_t{slot.offset} + slot.size);
  plan.size += slot.size;  // sums only the payloads; close_plan() later sets the size of the whole disk read
  const bool needs_other_read = sequence != plan.sequence || plan.size > max_bytes || end - low > kLargestFetch;
  if (!plan.items.empty() && needs_other_read) {
    return false;
  }
  plan.sequence = sequence;
  plan.offset = low;
  high = end;
  plan.items.push_back({index, slot.serial, slot.offset, slot.size, slot.checksum});
  return true;
}

namespace {

void close_plan(FetchPlan& plan, std::uint64_t high) {
  plan.size = high - plan.offset;
  for (FetchPlan::Item& item : plan.items) {
    item.offset -= static_cast<std::uint32_t>(plan.offset);
  }
}

}  // namespace

FetchPlan LogTable::plan_fetch(GroupId group, LogIndex first, LogIndex last, std::size_t max_bytes) const {
  FetchPlan plan;
  const Group* found = find(group);
  if (found == nullptr) {
    return plan;
  }
  std::uint64_t high = 0;
  for (LogIndex index = first; index <= last; index = index.next()) {
    const EntrySlot* slot = found->entries.find(index);
    if (slot == nullptr) {
      break;
    }
    if (slot->in_memory && plan.items.empty()) {
      continue;
    }
    if (slot->in_memory || slot->damaged) {
      plan.damaged = slot->damaged && plan.items.empty();
      break;
    }
    if (!add_to(plan, high, index, *slot, max_bytes)) {
      break;
    }
  }
  close_plan(plan, high);
  return plan;
}

LogTable::CheckPlan LogTable::plan_check(std::pair<GroupId, LogIndex> last_checked, std::size_t max_bytes,
                                         std::uint64_t durable) const {
  CheckPlan plan;
  std::uint64_t high = 0;
  for (auto at = groups_.lower_bound(last_checked.first); at != groups_.end() && plan.read.items.empty(); ++at) {
    const EntryWindow& entries = at->second.entries;
    LogIndex index =
        at->first == last_checked.first ? std::max(last_checked.second.next(), entries.first()) : entries.first();
    for (; index < entries.end(); index = index.next()) {
      const EntrySlot* slot = entries.find(index);
      const bool lacks_payload = slot == nullptr || slot->damaged || slot->size == 0;
      if (lacks_payload || slot->serial > durable) {
        continue;
      }
      // Skip an entry whose segment is gone. The entry had been discarded and its segment released, but the frame that
      // recorded the discard was lost, so this table still lists the entry.
      if (liveness_.segment_of(slot->serial) == 0) {
        continue;
      }
      if (!add_to(plan.read, high, index, *slot, max_bytes)) {
        break;
      }
      plan.last = {at->first, index};
    }
  }
  close_plan(plan.read, high);
  return plan;
}

void LogTable::install(GroupId group, LogIndex index, std::uint64_t serial, Buffer payload) {
  EntrySlot* slot = find(group, index, serial);
  if (slot == nullptr || slot->in_memory) {
    return;
  }
  slot->payload = std::move(payload);
  slot->in_memory = true;
  remember(group, index, *slot);
}

std::optional<RewritePlan> LogTable::plan_rewrite(std::pair<GroupId, LogIndex> from, std::uint64_t serial,
                                                  std::uint64_t max_bytes) const {
  for (auto at = groups_.lower_bound(from.first); at != groups_.end(); ++at) {
    const LogIndex first = at->first == from.first ? from.second : LogIndex();
    RewritePlan plan = plan_group(at->first, at->second, first, serial, max_bytes);
    if (!plan.ops.empty() || plan.missing.has_value()) {
      return plan;
    }
  }
  return std::nullopt;
}

/// Plans one step of rewriting a group's live records. Entries and cells may be spread over several steps; all other
/// records go into the first. A crash between two steps is harmless: the old segment stays until all its records are
/// rewritten.
RewritePlan LogTable::plan_group(GroupId id, const Group& group, LogIndex from, std::uint64_t serial,
                                 std::uint64_t max_bytes) {
  using Kind = LogOp::Kind;
  RewritePlan plan{.group = id, .next = {id, from}};
  const auto is_old = [serial](const Record& record) { return record.serial != 0 && record.serial < serial; };
  const auto move = [&plan](LogOp op) {
    plan.bytes += op.blob.size() + op.key.size() + op.entry.payload.size() + kEntryOverhead;
    plan.ops.push_back(std::move(op));
  };
  if (is_old(group.state)) {
    move({.kind = Kind::set_state, .blob = group.state.blob});
  }
  if (is_old(group.base) && group.is_removed) {
    move({.kind = Kind::remove_group, .generation = group.generation});
  } else if (is_old(group.base)) {
    move({.kind = Kind::restore_base,
          .entry = {.id = group.base_id},
          .generation = group.generation,
          .blob = group.base.blob});
  }
  for (const auto& [key, cell] : group.cells) {
    if (!is_old(cell)) {
      continue;
    }
    if (plan.bytes >= max_bytes) {
      return plan;
    }
    move({.kind = Kind::set_cell, .key = Buffer::copy_of(key), .blob = cell.blob});
  }
  for (LogIndex index = std::max(from, group.entries.first()); index < group.entries.end(); index = index.next()) {
    const EntrySlot* slot = group.entries.find(index);
    if (slot == nullptr || slot->serial >= serial) {
      continue;
    }
    if (plan.bytes >= max_bytes || !slot->in_memory) {
      plan.missing = plan.ops.empty() ? std::optional(index) : std::nullopt;
      plan.next = {id, index};
      return plan;
    }
    move({.kind = Kind::put, .entry = {.id = {index, slot->term}, .kind = slot->kind, .payload = slot->payload}});
  }
  plan.next = {id.next(), LogIndex()};
  return plan;
}

LogTable::Rewritten LogTable::rewritten_since(GroupId id, std::uint64_t serial) const {
  const Group* found = find(id);
  if (found == nullptr) {
    return {};
  }
  const Group& group = *found;
  if (group.is_removed) {
    return {.state = group.reset_serial >= serial, .log = group.reset_serial >= serial};
  }
  const auto note = group.cells.find("");
  const bool has_note = note != group.cells.end() && note->second.serial >= serial;
  return {.state = has_note && group.state.serial >= serial, .log = group.reset_serial >= serial};
}

std::vector<RecoveredGroup> LogTable::recovered() const {
  std::vector<RecoveredGroup> result;
  result.reserve(groups_.size());
  for (const auto& [id, group] : groups_) {
    RecoveredGroup& out = result.emplace_back();
    out.group = id;
    out.state = group.state.blob;
    out.discarded = group.base_id;
    out.discarded_blob = group.base.blob;
    out.generation = group.generation;
    out.is_removed = group.is_removed;
    out.log_lost = group.left_out > group.base_id.index;
    for (LogIndex index = group.entries.first(); index < group.entries.end(); index = index.next()) {
      if (const EntrySlot* slot = group.entries.find(index)) {
        out.entries.push_back({.id = {index, slot->term}, .kind = slot->kind, .payload = slot->payload});
        if (slot->damaged) {
          out.unreadable.push_back(index);
        }
      }
    }
    for (const auto& [key, cell] : group.cells) {
      out.cells.emplace_back(Buffer::copy_of(key), cell.blob);
    }
  }
  return result;
}

}  // namespace quorate::wal
