#include "ranges/store/range_state_machine.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "codec/varint.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/mvcc/workspace.h"
#include "ranges/store/write_applier.h"

namespace quorate::ranges {
namespace {

/// Limits for one batch from collect(). The log entry that crosses a limit is the last one in the batch.
constexpr std::uint64_t kMinCollectedBytes = 256U << 10;
constexpr std::uint64_t kMaxCollectedBytes = 4U << 20;
constexpr std::size_t kCollectedRecords = 8192;
/// Maximum number of records prefetched at once for one command.
constexpr std::size_t kPrefetchedRecords = 256;
/// Loading this many bytes costs one unit of work, so a loop iteration builds only a few replies with large values.
constexpr std::size_t kLoadedBytesOfAUnit = 4096;

/// A small store gets small batches, because it may be on a small disk. The engine can hold writes back only between
/// two batches, and needs the space of a whole one to compact it.
std::uint64_t max_batch_bytes(const env::RecordStore& store) {
  constexpr std::uint64_t kBatchesOfAStore = 128;
  return std::clamp(store.size_bytes() / kBatchesOfAStore, kMinCollectedBytes, kMaxCollectedBytes);
}

Buffer first_space_of(RangeId range) { return group::RecordSpace{group_of(range), group::kFirstGeneration}.first(); }

void write_applied(const Buffer& space, const records::Applied& applied, env::RecordBatch& batch) {
  batch.put(Buffer::adopt(records::key_of(space, records::Kind::applied)), records::encode_applied(applied));
}

void move_pairs(const Buffer& space, ByteView from, ByteView to, RangeId replacement, env::RecordBatch& batch) {
  for (const records::Kind kind : records::kinds_of_pairs(kind_of(replacement))) {
    auto [first, end] = records::interval_of(space, kind, from, to);
    if (first < end) {
      batch.move(Buffer::adopt(std::move(first)), Buffer::adopt(std::move(end)), first_space_of(replacement));
    }
  }
}

void write_first_state(const RangeState& first, env::RecordBatch& batch) {
  const Buffer space = first_space_of(first.descriptor.id);
  batch.put(Buffer::adopt(records::key_of(space, records::Kind::descriptor)), records::encode_descriptor_record(first));
  write_applied(space, {LogIndex(1), first}, batch);
}

std::unexpected<Error> bad_records(ErrorCode code, RangeId range, const std::string& what) {
  return fail(code, "the records of range " + std::to_string(range.value()) + " have " + what);
}

}  // namespace

struct RangeStateMachine::Reading {
  group::CommandHeader header;
  Request request;
  std::vector<Buffer> values{};  ///< the record values read so far
  /// Used instead of `values` for a transactional write; points into `request`.
  std::optional<mvcc::Workspace> workspace{};
  std::size_t prefetched = 0;  ///< approximate number of records prefetched ahead
};

/// The state as loaded from the records.
struct RangeStateMachine::Loaded {
  Generation generation;
  RangeState state{};
  records::Applied applied{};
};

RangeStateMachine::RangeStateMachine(RangeId range, env::RecordStore& records, RangeObserver& observer)
    : range_(range), store_(records), observer_(observer), records_(records) {
  records_.reset({group_of(range), group::kFirstGeneration});
}

RangeStateMachine::~RangeStateMachine() = default;

void RangeStateMachine::bootstrap(const Descriptor& range, const Inheritance* pairs, env::RecordBatch& batch) {
  RangeState first;
  if (pairs != nullptr) {
    move_pairs(pairs->space, range.start, range.end, range.id, batch);
    static_cast<RangeEstimates&>(first) = pairs->estimates;
    first.changed_bytes += first.size_bytes;
    if (first.gc_state.locks != 0) {
      // The pairs may come from a stale replica that still has locks below the safe point. With kLatest, GcState does
      // not conclude that these locks have been resolved.
      first.gc_state.newest_lock = mvcc::kLatest;
    }
  }
  first.descriptor = range;
  write_first_state(first, batch);
}

bool RangeStateMachine::has_pending_child_for(ByteView key) const {
  return std::ranges::any_of(uncollected_, [key](const Uncollected& entry) {
    return std::ranges::any_of(entry.children, [key](const auto& child) { return child.descriptor.contains(key); });
  });
}

// ---- entries ------------------------------------------------------------------------------------------------

group::WorkStatus RangeStateMachine::apply(const EntryId& id, const Buffer& command, group::Work& work,
                                           Callback<> ready) {
  if (reading_ != nullptr) {
    return reading_->workspace ? continue_loading(id.index, work, ready) : continue_reading(id.index, work, ready);
  }
  work.spend(1);
  const Result<group::Command> decoded = group::decode_command(command.view());
  if (!decoded) {
    QUORATE_ASSERT(decoded.error().code != ErrorCode::newer_format, decoded.error().text, id.index);
    skip(id.index);
    return group::WorkStatus::done;
  }
  std::optional<Request> request =
      decoded->header.kind == kRequestCommand ? decode_request(command.slice_of(decoded->request)) : std::nullopt;
  std::optional<Reply> refusal =
      request ? state_.refusal_of(*request) : Reply{.code = ReplyCode::invalid, .reason = "the command is malformed"};
  if (refusal) {
    skip(id.index);
    if (watcher_ != nullptr && request) {
      watcher_->on_command_applied(*this, decoded->header.time, *request, *refusal);
    }
    observer_.on_command_applied(decoded->header.request, std::move(*refusal));
  } else if (const auto* split = std::get_if<Split>(&request->operation);
             split != nullptr && !observer_.may_split(*split, ready)) {
    return group::WorkStatus::pending;
  } else if (std::holds_alternative<mvcc::Operation>(request->operation)) {
    reading_ = std::make_unique<Reading>(Reading{decoded->header, std::move(*request)});
    reading_->workspace.emplace(std::get<mvcc::Operation>(reading_->request.operation),
                                PackedBudget::unpack(decoded->header.decided));
    return continue_loading(id.index, work, ready);
  } else if (WriteApplier::keys_to_read(request->operation).empty()) {
    apply_request(id.index, decoded->header, *request, nullptr, work);
  } else {
    reading_ = std::make_unique<Reading>(Reading{decoded->header, std::move(*request)});
    return continue_reading(id.index, work, ready);
  }
  return group::WorkStatus::done;
}

group::WorkStatus RangeStateMachine::continue_reading(LogIndex index, group::Work& work, Callback<> ready) {
  const std::span<const Buffer> keys = WriteApplier::keys_to_read(reading_->request.operation);
  const bool needs_only_expiry = std::holds_alternative<Measured>(reading_->request.operation);
  std::vector<Buffer>& values = reading_->values;
  while (values.size() < keys.size()) {
    const env::Lookup found = records_.get(keys[values.size()].view(), ready);
    if (found.state == env::Lookup::State::pending) {
      return group::WorkStatus::pending;
    }
    values.push_back(needs_only_expiry ? Buffer::copy_of(found.value.view().substr(0, codec::kMaxVarintBytes))
                                       : found.value);
    work.spend(1);
    if (work.is_used_up() && values.size() < keys.size()) {
      return group::WorkStatus::paused;
    }
  }
  const std::unique_ptr<Reading> read = std::move(reading_);
  apply_request(index, read->header, read->request, read.get(), work);
  return group::WorkStatus::done;
}

group::WorkStatus RangeStateMachine::continue_loading(LogIndex index, group::Work& work, Callback<> ready) {
  mvcc::Workspace& workspace = *reading_->workspace;
  while (!workspace.wanted().empty()) {
    const env::Lookup found = records_.get(workspace.wanted(), ready);
    if (found.state == env::Lookup::State::pending) {
      if (reading_->prefetched == 0) {
        records_.prefetch(workspace.wanted_later(kPrefetchedRecords));
        reading_->prefetched = kPrefetchedRecords;
      }
      return group::WorkStatus::pending;
    }
    reading_->prefetched -= std::min<std::size_t>(reading_->prefetched, 1);
    const std::optional<records::Value> value = records::decode_value(found.value.view());
    workspace.load(value ? std::optional(found.value.slice_of(value->bytes)) : std::nullopt);
    work.spend(1 + found.value.size() / kLoadedBytesOfAUnit);
    if (work.is_used_up() && !workspace.wanted().empty()) {
      return group::WorkStatus::paused;
    }
  }
  const std::unique_ptr<Reading> read = std::move(reading_);
  apply_request(index, read->header, read->request, read.get(), work);
  return group::WorkStatus::done;
}

/// Prefetches the MVCC head record (mvcc/records.h) of each key in a transactional command. A follower serves no reads,
/// so these records are usually not in its cache.
void RangeStateMachine::look_ahead(const Buffer& command) {
  if (kind_of(range_) == KeySpaceKind::raw) {
    return;
  }
  const Result<group::Command> decoded = group::decode_command(command.view());
  const std::optional<Request> request = decoded ? decode_request(command.slice_of(decoded->request)) : std::nullopt;
  if (const auto* operation = request ? std::get_if<mvcc::Operation>(&request->operation) : nullptr) {
    std::vector<std::string> heads;
    for (const ByteView key : mvcc::keys_of(*operation)) {
      if (heads.size() < kPrefetchedRecords) {
        heads.push_back(mvcc::encode_key(key));
      }
    }
    records_.prefetch(std::vector<ByteView>(heads.begin(), heads.end()));
  }
}

void RangeStateMachine::apply_request(LogIndex index, const group::CommandHeader& header, const Request& request,
                                      Reading* read, group::Work& work) {
  skip(index);
  const std::uint64_t before = records_.changes();
  WriteApplier applier(state_, records_, header.time, read != nullptr ? read->values : std::span<const Buffer>());
  const auto* txn_op = std::get_if<mvcc::Operation>(&request.operation);
  Reply reply = txn_op != nullptr ? applier.run(*txn_op, *read->workspace) : applier.run(request.operation);
  const std::uint64_t additional = std::max<std::uint64_t>(records_.changes() - before, 1) - 1;
  additional_writes_ += additional;
  work.spend(additional);
  if (watcher_ != nullptr) {
    watcher_->on_command_applied(*this, header.time, request, reply);
  }
  note_entry(applier.has_changed_descriptor(), std::move(applier.children()));
  observer_.on_command_applied(header.request, std::move(reply));
}

void RangeStateMachine::skip(LogIndex index) {
  QUORATE_ASSERT(index > applied_, "an entry is executed once", range_, index, applied_);
  applied_ = index;
}

void RangeStateMachine::configure(LogIndex index, const group::Members& members) {
  skip(index);
  if (state_.is_uninitialized()) {
    return;
  }
  Descriptor& range = state_.descriptor;
  range.voters.assign(members.voters.begin(), members.voters.end());
  range.learners.assign(members.learners.begin(), members.learners.end());
  range.is_joint = members.is_joint;
  range.members_index = index;
  if (watcher_ != nullptr) {
    watcher_->on_configured(*this);
  }
  note_entry(true, {});
}

void RangeStateMachine::note_entry(bool has_changed_descriptor, std::vector<RangeState> children) {
  if (has_changed_descriptor) {
    records_.put_descriptor(state_);
    descriptor_index_ = applied_;
  }
  uncollected_.push_back({{applied_, state_}, records_.changes(), std::move(children)});
  if (has_changed_descriptor) {
    observer_.on_changed();
  }
}

// ---- the record store ---------------------------------------------------------------------------------------

LogIndex RangeStateMachine::collect(LogIndex durable, env::RecordBatch& batch) {
  QUORATE_ASSERT(durable <= applied_, "only executed entries are collected", range_, durable, applied_);
  if (durable <= collected_.index) {
    return collected_.index;
  }
  const auto is_due = [&] { return !uncollected_.empty() && uncollected_.front().after.index <= durable; };
  const std::size_t max_ops = batch.ops.size() + kCollectedRecords;
  const std::uint64_t max_bytes = max_batch_bytes(store_);
  for (std::size_t bytes = 0; is_due() && bytes < max_bytes && batch.ops.size() < max_ops;) {
    const Uncollected& entry = uncollected_.front();
    for (const RangeState& child : entry.children) {
      if (observer_.on_split_child(child.descriptor, entry.after.index)) {
        move_pairs(records_.space(), child.descriptor.start, child.descriptor.end, child.descriptor.id, batch);
        write_first_state(child, batch);
      }
    }
    bytes += records_.collect(entry.mark, batch);
    collected_ = entry.after;
    uncollected_.pop_front();
  }
  if (!is_due()) {
    collected_.index = durable;
  }
  if (uncollected_.empty()) {
    uncollected_ = {};  // an idle range keeps no memory
  }
  if (!state_.is_uninitialized()) {
    write_applied(records_.space(), collected_, batch);
  }
  return collected_.index;
}

void RangeStateMachine::on_saved(LogIndex index) { saved_ = std::max(saved_, index); }

Status RangeStateMachine::load(Loaded& into, records::Kind kind, ByteView value) const {
  const Buffer record = Buffer::copy_of(value);
  const bool is_valid = kind == records::Kind::applied ? records::decode_applied(record, into.applied)
                                                       : records::decode_descriptor_record(record, into.state) &&
                                                             into.state.descriptor.id == range_;
  return is_valid ? Status() : bad_records(ErrorCode::corrupt, range_, "a state that is not readable");
}

void RangeStateMachine::adopt(Loaded loaded) {
  state_ = std::move(loaded.state);
  static_cast<RangeEstimates&>(state_) = loaded.applied.estimates;
  records_.reset({group_of(range_), loaded.generation});
  uncollected_ = {};
  reading_.reset();
  collected_ = loaded.applied;
  applied_ = descriptor_index_ = collected_.index;
  if (watcher_ != nullptr) {
    watcher_->on_recovered(*this);
  }
}

Result<LogIndex> RangeStateMachine::recover(Generation generation) {
  Loaded loaded{generation};
  const Buffer space = group::RecordSpace{group_of(range_), generation}.first();
  for (const records::Kind kind : {records::Kind::descriptor, records::Kind::applied}) {
    const Result<std::optional<Buffer>> record = store_.get_blocking(records::key_of(space, kind));
    QUORATE_TRY(record);
    if (*record) {
      QUORATE_TRY(load(loaded, kind, (*record)->view()));
    }
  }
  if (loaded.state.is_uninitialized() != loaded.applied.index.is_none()) {
    return bad_records(ErrorCode::corrupt, range_, "only a part of its state");
  }
  adopt(std::move(loaded));
  saved_ = LogIndex();  // a new range's records may not be durable yet
  return applied_;
}

// ---- snapshots ----------------------------------------------------------------------------------------------

void RangeStateMachine::begin_restore(Generation generation) {
  restored_ = std::make_unique<Loaded>(Loaded{generation});
}

Status RangeStateMachine::restore(ByteView key, ByteView value) {
  const auto kind = static_cast<records::Kind>(key.empty() ? '\0' : key.front());
  if (std::ranges::count(records::kinds_of_pairs(kind_of(range_)), kind) != 0) {
    return records::decode_value(value) ? Status() : bad_records(ErrorCode::corrupt, range_, "a malformed pair");
  }
  if (key.size() == 1 && (kind == records::Kind::descriptor || kind == records::Kind::applied)) {
    return load(*restored_, kind, value);
  }
  return kind >= records::Kind::first_optional
             ? Status()
             : bad_records(ErrorCode::newer_format, range_, "a kind of record that this program does not know");
}

Result<LogIndex> RangeStateMachine::finish_restore() {
  if (restored_->state.is_uninitialized() || restored_->applied.index.is_none()) {
    return bad_records(ErrorCode::corrupt, range_, "no state in this snapshot");
  }
  return restored_->applied.index;
}

bool RangeStateMachine::may_adopt_restored() { return observer_.may_install_snapshot(restored_->state.descriptor); }

void RangeStateMachine::adopt_restored() {
  adopt(std::move(*restored_));
  restored_.reset();
  saved_ = applied_;  // a snapshot is flushed before it is adopted
  observer_.on_changed();
}

void RangeStateMachine::abandon_restore() { restored_.reset(); }

/// Only the records of keys are compared. The others may gain fields, which a replica of an older version drops.
void RangeStateMachine::open_view(const std::shared_ptr<group::StateView>& view) {
  view->name_of = [space = kind_of(range_)](ByteView key, ByteView& /*value*/) -> std::string {
    const auto kind = static_cast<records::Kind>(key.front());
    if (std::ranges::count(records::kinds_of_pairs(space), kind) == 0) {
      return {};
    }
    key.remove_prefix(1);
    if (space == KeySpaceKind::raw) {
      return "key " + std::string(key);
    }
    const char* part = " (history)";
    if (kind == records::Kind::pair) {
      part = "";
    } else if (kind == records::Kind::lock) {
      part = " (lock)";
    }
    return "transactional key " + mvcc::decode_bound(key.substr(0, mvcc::encoded_key_size(key))) + part;
  };
}

void RangeStateMachine::hash_into(Hasher& hasher) const {
  hasher.add(records::encode_descriptor_record(state_).view());
  hasher.add(records::encode_applied({.estimates = state_}).view());
  for (const auto cursor = records_.scan({}, {}, {.fills_cache = false}); cursor->valid(); cursor->next()) {
    hasher.add(cursor->key().substr(records::kPrefixBytes));
    hasher.add(cursor->value());
  }
}

}  // namespace quorate::ranges
