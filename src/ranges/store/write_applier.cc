#include "ranges/store/write_applier.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/mvcc/percolator.h"

namespace quorate::ranges {
namespace {

/// True if the records are well-formed, sorted, and within the page's bounds.
bool is_valid_page(const Absorb& absorb, const records::Exported& page) {
  const Descriptor rest{.start = std::string(absorb.from.view()), .end = absorb.merge.source_end};
  if (!absorb.next.empty() && (absorb.next == absorb.from || !rest.contains(absorb.next.view()))) {
    return false;
  }
  ByteView previous;
  return std::ranges::all_of(page.pairs, [&](const Pair& pair) {
    const ByteView key = pair.key.view();
    const bool is_ascending = std::exchange(previous, key) < key;
    if (!is_ascending || !rest.contains(key)) {
      return false;
    }
    return (absorb.next.empty() || key < absorb.next.view()) && records::decode_value(pair.value.view()).has_value();
  });
}

std::uint64_t growth_since(std::uint64_t then, std::uint64_t now) { return now - std::min(now, then); }

}  // namespace

std::span<const Buffer> WriteApplier::keys_to_read(const Operation& operation) {
  if (const auto* swap = std::get_if<CompareAndSwap>(&operation)) {
    return {&swap->pair.key, 1};
  }
  if (const auto* measured = std::get_if<Measured>(&operation)) {
    return measured->expired;
  }
  return {};
}

Reply WriteApplier::run(const Operation& operation) {
  return std::visit(
      [this](const auto& one) -> Reply {
        if constexpr (requires { this->apply(one); }) {
          return this->apply(one);
        } else {
          return {.code = ReplyCode::invalid, .reason = "a read does not go through the log"};
        }
      },
      operation);
}

// ---- pairs --------------------------------------------------------------------------------------------------

void WriteApplier::put_pair(ByteView key, const records::Value& value) {
  records_.put(key, value);
  const std::uint64_t bytes = key.size() + value.bytes.size();
  state_.size_bytes += bytes;
  state_.changed_bytes += bytes;
  state_.pair_bytes = state_.pair_bytes == 0 ? bytes : (7 * state_.pair_bytes + bytes) / 8;
  state_.next_expiry_s = earlier_expiry(state_.next_expiry_s, value.expiry_s());
  state_.recent_expiry_s = earlier_expiry(state_.recent_expiry_s, value.expiry_s());
}

Reply WriteApplier::apply(const Put& put) {
  for (const Pair& pair : put.pairs) {
    put_pair(pair.key.view(), records::value_of(pair, now_));
  }
  return {};
}

Reply WriteApplier::apply(const Erase& erase) {
  for (const Buffer& key : erase.keys) {
    records_.erase(key.view());
    state_.changed_bytes += std::max<std::uint64_t>(key.size(), state_.pair_bytes);
  }
  return {};
}

Reply WriteApplier::apply(const EraseRange& erase) {
  records_.erase_range(erase.from.view(), erase.to.empty() ? ByteView(state_.descriptor.end) : erase.to.view());
  state_.changed_bytes += state_.size_bytes;
  return {};
}

Reply WriteApplier::apply(const CompareAndSwap& swap) {
  Reply reply;
  std::optional<Buffer> former;
  if (const auto value = records::decode_value(read_[0].view()); value && !value->is_expired(now_)) {
    former = read_[0].slice_of(value->bytes);
    reply.pairs.push_back({swap.pair.key, *former, value->seconds_left(now_)});
  }
  if (former == swap.expected) {
    put_pair(swap.pair.key.view(), records::value_of(swap.pair, now_));
  } else {
    reply.code = ReplyCode::mismatch;
  }
  return reply;
}

Reply WriteApplier::apply(const Measured& measured) {
  if (measured.measurements != state_.measurements) {
    return state_.reply_with(ReplyCode::mismatch);
  }
  if (has_absorbed()) {
    // A merge in progress has added pairs to the size estimates, and the measuring scan did not see those pairs.
    return state_.reply_with(ReplyCode::busy);
  }
  ++state_.measurements;
  state_.size_bytes = measured.size_bytes + growth_since(measured.estimated_bytes, state_.size_bytes);
  state_.changed_bytes = growth_since(measured.changed_bytes, state_.changed_bytes);
  const std::int64_t recent_s = std::exchange(state_.recent_expiry_s, 0);
  state_.next_expiry_s = earlier_expiry(measured.next_expiry_s, state_.changed_bytes == 0 ? 0 : recent_s);
  for (std::size_t i = 0; i < read_.size(); ++i) {
    const std::optional<records::Value> value = records::decode_value(read_[i].view());
    if (value && value->is_expired(now_)) {
      records_.erase(measured.expired[i].view());
    } else if (value) {
      state_.next_expiry_s = earlier_expiry(state_.next_expiry_s, value->expiry_s());
    }
  }
  return {};
}

// ---- transactions -------------------------------------------------------------------------------------------

Reply WriteApplier::run(const mvcc::Operation& operation, mvcc::Workspace& workspace) {
  if (mvcc::is_read(operation)) {
    return {.code = ReplyCode::invalid, .reason = "a read does not go through the log"};
  }
  if (const auto* erase = std::get_if<mvcc::EraseRange>(&operation)) {
    return apply(EraseRange{Buffer::adopt(mvcc::encode_key(erase->from.view())),
                            Buffer::adopt(mvcc::encode_bound(erase->to.view()))});
  }
  mvcc::GcState gc_state = state_.gc_state;
  mvcc::Decision decision =
      workspace.exceeds_budget() ? mvcc::Decision() : mvcc::decide(operation, workspace, gc_state);
  if (workspace.exceeds_budget(decision.reply.size_bytes())) {
    return {.code = ReplyCode::invalid,
            .reason = "the locks and values of the request's keys exceed --max-command-bytes; send fewer keys",
            .exceeds_budget = true};
  }
  state_.gc_state = gc_state;
  for (mvcc::Change& change : decision.changes) {
    make(std::exchange(change, {}));  // frees each record once it is copied
  }
  if (const auto* removal = std::get_if<mvcc::RemoveGarbage>(&operation)) {
    state_.changed_bytes += removal->bytes;
  }
  return reply_of(std::move(decision.reply));
}

void WriteApplier::make(const mvcc::Change& change) {
  const std::uint64_t bytes = change.record ? change.key.size() + change.record->size() : 0;
  if (change.record) {
    records_.put(change.key, {.bytes = change.record->view()});
  } else {
    records_.erase(change.key);
  }
  state_.size_bytes = growth_since(change.former_bytes, state_.size_bytes + bytes);
  // Add the growth to `changed_bytes`, so that a growing range is eventually rescanned. Only that scan finds the keys
  // at which to split it.
  state_.changed_bytes += growth_since(change.former_bytes, bytes);
}

// ---- split --------------------------------------------------------------------------------------------------

Reply WriteApplier::apply(const Split& split) {
  Descriptor& range = state_.descriptor;
  if (state_.merge || !range.is_steady()) {
    return state_.reply_with(ReplyCode::busy);
  }
  range.version += split.keys.size();
  // The size estimate assumes that the parts are equal, but all pairs may end up in one. So add the whole size to
  // `changed_bytes`, which bounds the error of the estimate.
  state_.changed_bytes += state_.size_bytes;
  state_.size_bytes /= split.keys.size() + 1;
  for (std::size_t i = 0; i < split.keys.size(); ++i) {
    RangeState& child = children_.emplace_back(state_);
    child.descriptor.id = RangeId(split.first_id.value() + i);
    child.descriptor.start = split.keys[i].view();
    child.descriptor.end = i + 1 < split.keys.size() ? split.keys[i + 1].view() : ByteView(range.end);
    child.descriptor.members_index = LogIndex(1);
    child.descriptor.is_manual_split = split.is_manual;
  }
  // Erase the children's keys from the parent. Children that this split creates on this node lose nothing, because the
  // state machine moves their records out first.
  records_.erase_range(split.keys.front().view(), range.end);
  range.end = split.keys.front().view();
  has_changed_descriptor_ = true;

  Reply reply = state_.reply_with(ReplyCode::done);
  for (const RangeState& child : children_) {
    reply.ranges.push_back(child.descriptor);
  }
  return reply;
}

// ---- merge --------------------------------------------------------------------------------------------------

Reply WriteApplier::apply(const Reserve& reserve) {
  const Merge& merge = reserve.merge;
  const Descriptor& range = state_.descriptor;
  if (state_.merge) {
    return state_.reply_with(state_.merge == merge ? ReplyCode::done : ReplyCode::busy);
  }
  if (merge.target != range.id || merge.target_version != range.version || merge.source_start != range.end) {
    return state_.reply_with(ReplyCode::mismatch);
  }
  state_.merge = merge;
  state_.absorbed_to = merge.source_start;
  has_changed_descriptor_ = true;
  return state_.reply_with(ReplyCode::done);
}

Reply WriteApplier::apply(const Seal& seal) {
  const Merge& merge = seal.merge;
  Descriptor& range = state_.descriptor;
  if (state_.is_sealed()) {
    return state_.reply_with(state_.merge == merge ? ReplyCode::done : ReplyCode::mismatch);
  }
  if (range.version < merge.source_version) {
    // The range may still reach the expected version. So do not reply `mismatch`, which is a permanent failure.
    return state_.reply_with(ReplyCode::version_mismatch);
  }
  const bool is_other_source =
      merge.source != range.id || merge.source_start != range.start || merge.source_end != range.end;
  if (range.version > merge.source_version || is_other_source) {
    return state_.reply_with(ReplyCode::mismatch);
  }
  has_changed_descriptor_ = true;
  if (state_.is_reserved() || state_.size_bytes + state_.changed_bytes > seal.max_bytes) {
    // After this refusal the target range cancels the merge. Increment the version, so that a delayed duplicate of this
    // Seal fails too.
    ++range.version;
    return state_.reply_with(ReplyCode::mismatch);
  }
  state_.merge = merge;
  return state_.reply_with(ReplyCode::done);
}

Reply WriteApplier::apply(const Absorb& absorb) {
  if (!is_reserved_for(absorb.merge) || absorb.from.view() != state_.absorbed_to) {
    return state_.reply_with(ReplyCode::mismatch);
  }
  records::Exported page;
  if (!records::decode_exported(absorb.records, page) || !is_valid_page(absorb, page)) {
    return {.code = ReplyCode::invalid, .reason = "the records are not a page of the merge's source"};
  }
  for (const Pair& pair : page.pairs) {
    put_pair(pair.key.view(), *records::decode_value(pair.value.view()));
  }
  state_.absorbed_to = absorb.next.view();
  has_changed_descriptor_ = true;
  if (absorb.next.empty()) {
    Descriptor& range = state_.descriptor;
    range.version = std::max(range.version, absorb.merge.source_version) + 1;
    range.end = absorb.merge.source_end;
    state_.gc_state.merge(page.gc_state);
    end_merge();
  }
  return state_.reply_with(ReplyCode::done);
}

Reply WriteApplier::apply(const Release& release) {
  if (is_reserved_for(release.merge)) {
    if (has_absorbed()) {
      records_.erase_range(release.merge.source_start, state_.absorbed_to);
    }
    end_merge();
  }
  return state_.reply_with(ReplyCode::done);
}

void WriteApplier::end_merge() {
  state_.merge.reset();
  state_.absorbed_to.clear();
  has_changed_descriptor_ = true;
}

}  // namespace quorate::ranges
