#include "ranges/service/local/local_copies.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "group/state_machine/record_space.h"
#include "ranges/service/local/local_ranges.h"

namespace quorate::ranges {
namespace {

constexpr int kReplacementChecksPerElectionTimeout = 10;

/// False while the replica may still apply a split, or has a descriptor that the range table does not know yet.
bool is_fully_applied(const LocalRange& range, const RangeTable& range_table) {
  const bool waits_for_repair = range.replica->status().loss.kind != consensus::Loss::Kind::none;
  if (!range.state_machine.is_collected()) {
    return false;
  }
  const bool has_nothing_to_apply =
      waits_for_repair || range.waits_for_replacement() || range.state_machine.applied() >= range.replica->committed();
  return has_nothing_to_apply && !range_table.lacks(range.descriptor());
}

/// The entries that the copies of a replica contain, as an encoded node::HeldHistory.
std::string replayed_history_of(const LocalRange& range, const std::vector<Copy>& copies) {
  group::LogHistory history = group::LogReader::of(*range.replica).history();
  history.committed = std::ranges::max(copies, {}, &Copy::until).until;
  return node::encode_held_history({node::committed_part_of(history)});
}

}  // namespace

LocalCopies::LocalCopies(Context& context, const RangeTable& range_table, LocalRanges& ranges,
                         const RangeEvents& events)
    : context_(context),
      range_table_(range_table),
      ranges_(ranges),
      events_(events),
      records_(context.node.environment().records),
      scratch_(2 * kRangeGroups + std::to_underlying(context.options.kind)),
      timer_(context.loop, Callback<>::to<&LocalCopies::work>(this)) {}

Status LocalCopies::open() {
  if (!std::ranges::binary_search(context_.node.groups_with_records(), scratch_)) {
    return {};
  }
  env::RecordBatch batch;
  erase_scratch(batch);
  return records_.write(std::move(batch));
}

bool LocalCopies::is_needed(const LocalRange& range) const {
  const Descriptor& own = range.descriptor();
  const RangeEntry* first = range.state().is_uninitialized() ? nullptr : range_table_.find(own.start);
  if (first == nullptr) {
    return false;
  }
  for (auto at = range_table_.ranges.find(first->descriptor.start); at != range_table_.ranges.end(); ++at) {
    const Descriptor& listed = at->second.descriptor;
    // Stop at `own.end`, except for replacements of this range: a merge in its log may have extended it further.
    if (&at->second != first && !own.contains(listed.start) && at->second.replaced_range != range.id) {
      break;
    }
    const bool is_on_one_other_disk =
        listed.voters.size() == 1 && !listed.has_voter(context_.self) && context_.options.placement.replicas > 1;
    if (!events_.has_leader(listed.id) || range_table_.has_gap_after(listed) || is_on_one_other_disk) {
      return true;
    }
  }
  return false;
}

// ---- listing ------------------------------------------------------------------------------------------------

std::optional<std::vector<Copy>> LocalCopies::list(ByteView start, ByteView end) {
  const RangeEntry* entry = range_table_.find(start);
  const bool is_not_created_here = entry != nullptr && entry->is_bootstrapped &&
                                   entry->descriptor.has_voter(context_.self) &&
                                   ranges_.find(entry->descriptor.id) == nullptr;
  return is_not_created_here ? std::nullopt : collect(start, end);
}

std::optional<std::vector<Copy>> LocalCopies::collect(ByteView start, ByteView end) {
  if (ranges_.has_new_children()) {
    return std::nullopt;
  }
  std::erase_if(known_, [this](const auto& one) { return ranges_.find(one.first) == nullptr; });
  std::vector<Copy> all;
  const auto overlaps = [&](const Copy& copy) { return copy.overlaps(start, end); };
  for (const RangeId id : ranges_.ids()) {
    const LocalRange& range = *ranges_.find(id);
    const Descriptor& own = range.descriptor();
    if (range.state().is_uninitialized() || (!end.empty() && own.start >= end)) {
      continue;
    }
    // A range that ends before `start` still matters if an unapplied merge in its log extends it into the interval.
    // Skip it if its log is fully applied, or if it has a leader and so will apply the merge normally.
    const bool is_left = !own.end.empty() && own.end <= start;
    if (is_left && (events_.has_leader(id) || range.replica->status().last <= range.state_machine.applied())) {
      continue;
    }
    const std::vector<Copy>* copies = copies_of(range);
    if (copies == nullptr) {
      return std::nullopt;
    }
    if (std::ranges::any_of(*copies, overlaps)) {
      const std::string history = replayed_history_of(range, *copies);
      for (const Copy& copy : *copies) {
        all.emplace_back(copy).history = history;
      }
    }
  }
  return all;
}

const std::vector<Copy>* LocalCopies::copies_of(const LocalRange& range) {
  if (!is_fully_applied(range, range_table_)) {
    return nullptr;
  }
  const Copy base = applied_copy_of(range);
  if (base.last.index <= base.applied) {
    known_[range.id] = {base, {base}};
  }
  if (const auto known = known_.find(range.id); known != known_.end() && known->second.base == base) {
    return &known->second.copies;
  }
  if (replay_ == nullptr) {
    replay_ = std::make_unique<LogReplay>(range, base.last.index, records_);
    timer_.arm_no_later_than(context_.now());
  }
  return nullptr;
}

LogReplay::Progress LocalCopies::advance(LogReplay& replay) {
  const RangeId range = replay.base().range;
  const LogReplay::Progress progress =
      replay.advance(ranges_.find(range), Callback<>::to<&LocalCopies::on_record>(this),
                     Callback<Status>::to<&LocalCopies::on_entries>(this, range.value()));
  if (progress == LogReplay::Progress::in_progress) {
    timer_.arm_no_later_than(context_.now());
  }
  return progress;
}

void LocalCopies::on_entries(std::uint64_t range, Status fetched) {
  for (LogReplay* replay : {replay_.get(), replacement_ ? replacement_->replay.get() : nullptr}) {
    if (!fetched && replay != nullptr && replay->base().range == RangeId(range)) {
      replay->end_early();
    }
  }
  timer_.arm_no_later_than(context_.now());
}

void LocalCopies::work(std::uint64_t) {
  if (replay_ != nullptr) {
    const LogReplay::Progress progress = advance(*replay_);
    if (progress == LogReplay::Progress::done) {
      known_[replay_->base().range] = {replay_->base(), replay_->copies()};
    }
    if (progress == LogReplay::Progress::done || progress == LogReplay::Progress::is_stale) {
      replay_.reset();
    }
  }
  if (replacement_ && !replacement_->is_reading) {
    timer_.arm_no_later_than(context_.now() + context_.election_timeout / kReplacementChecksPerElectionTimeout);
    copy_next();
  }
}

// ---- replacements-------------------------------------------------------------------------------------------

bool LocalCopies::inherit(const Descriptor& replacement, env::RecordBatch& batch) {
  if (const auto copies = replacement_ ? std::nullopt : collect(replacement.start, replacement.end)) {
    std::vector<Copy> newest = newest_copies(*copies, replacement.start, replacement.end);
    std::erase_if(newest, [](const Copy& copy) { return copy.range.is_none(); });
    replacement_.emplace(Replacement{replacement.id, std::move(newest)});
    timer_.arm_no_later_than(context_.now());
  }
  if (replacement_ && replacement_->id != replacement.id) {
    next_replacements_.insert(replacement.id);
    return false;
  }
  next_replacements_.erase(replacement.id);
  if (!replacement_ || !replacement_->missing.empty()) {
    return false;
  }
  const RangeStateMachine::Inheritance pairs{group::RecordSpace{scratch_, group::kFirstGeneration}.first(),
                                             replacement_->estimates};
  RangeStateMachine::bootstrap(replacement, &pairs, batch);
  erase_scratch(batch);
  replacement_.reset();
  if (!next_replacements_.empty()) {
    ranges_.reconcile_soon(next_replacements_.extract(next_replacements_.begin()).value());
  }
  return true;
}

void LocalCopies::copy_next() {
  Replacement& replacement = *replacement_;
  if (range_table_.find(replacement.id) == nullptr) {
    drop_replacement();
    return;
  }
  if (replacement.missing.empty()) {
    ranges_.reconcile_soon(replacement.id);
    return;
  }
  const Copy& copy = replacement.missing.back();
  if (replacement.cursor == nullptr && replacement.replay == nullptr) {
    const LocalRange* range = ranges_.find(copy.range);
    if (range == nullptr || range->state_machine.applied() != copy.applied) {
      drop_replacement();
      return;
    }
    replacement.replay = std::make_unique<LogReplay>(*range, copy.until, records_);
  }
  if (replacement.cursor == nullptr) {
    const LogReplay::Progress progress = advance(*replacement.replay);
    if (progress == LogReplay::Progress::is_stale) {
      drop_replacement();
    }
    if (progress != LogReplay::Progress::done) {
      return;
    }
    const RangeState& state = replacement.replay->state_machine().state();
    replacement.estimates.size_bytes += state.size_bytes;
    replacement.estimates.changed_bytes += state.changed_bytes;
    replacement.estimates.next_expiry_s = earlier_expiry(replacement.estimates.next_expiry_s, state.next_expiry_s);
    replacement.estimates.gc_state.merge(state.gc_state);
    replacement.cursor =
        replacement.replay->state_machine().records().scan(copy.start, copy.end, {.fills_cache = false});
    replacement.replay.reset();
  }
  if (!records_.stalled()) {
    replacement.is_reading = true;
    records_.read_page_async(replacement.cursor, context_.options.page_bytes,
                             Callback<Result<env::RecordPage>>::to<&LocalCopies::on_page>(this));
  }
}

void LocalCopies::on_page(std::uint64_t, Result<env::RecordPage> page) {
  if (context_.is_closed) {
    return;
  }
  if (!page) {
    context_.node.stop_with(page.error());
    return;
  }
  const Buffer space = group::RecordSpace{scratch_, group::kFirstGeneration}.first();
  env::RecordBatch batch;
  ByteView rest = page->bytes;
  for (const env::RecordPage::Sizes& sizes : page->sizes) {
    const ByteView key = rest.substr(group::kSpaceBytes, sizes.key - group::kSpaceBytes);
    batch.put(Buffer::adopt(std::string(space.view()).append(key)),
              Buffer::copy_of(rest.substr(sizes.key, sizes.value)));
    rest.remove_prefix(sizes.key + sizes.value);
  }
  write(std::move(batch));
  replacement_->is_reading = false;
  if (page->is_last) {
    replacement_->cursor.reset();
    replacement_->missing.pop_back();
  }
  timer_.arm_no_later_than(context_.now());
}

/// Discards the keys copied so far for the range that replaces a lost one. The next call of inherit() starts over.
void LocalCopies::drop_replacement() {
  replacement_.reset();
  env::RecordBatch batch;
  erase_scratch(batch);
  write(std::move(batch));
}

void LocalCopies::erase_scratch(env::RecordBatch& batch) const {
  batch.erase_range(group::RecordSpace::first_of(scratch_), group::RecordSpace::after_all(scratch_));
}

void LocalCopies::write(env::RecordBatch batch) {
  if (const Status written = batch.empty() ? Status() : records_.write(std::move(batch)); !written) {
    context_.node.stop_with(written.error());
  }
}

}  // namespace quorate::ranges
