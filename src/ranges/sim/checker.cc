#include "ranges/sim/checker.h"

#include <algorithm>
#include <variant>

#include "base/assert.h"
#include "base/hash.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/sim/event_text.h"
#include "ranges/store/descriptor_fields.h"

namespace quorate::ranges::simulated {
namespace {

std::uint64_t hash_of(const RangeState& state) {
  Hasher hasher;
  hasher.add(codec::encode_message(state.descriptor, kDescriptorFields));
  hasher.add(state.size_bytes);
  hasher.add(state.changed_bytes);
  hasher.add(state.pair_bytes);
  hasher.add(state.measurements);
  hasher.add(static_cast<std::uint64_t>(state.next_expiry_s));
  hasher.add(state.merge ? state.merge->source.value() + (state.merge->target.value() << 32) : 0);
  hasher.add(state.absorbed_to);
  const mvcc::GcState& gc_state = state.gc_state;
  for (const std::uint64_t field : {gc_state.txn_safe_point, gc_state.safe_point, gc_state.locks, gc_state.oldest_lock,
                                    gc_state.newest_lock, gc_state.oldest_garbage, gc_state.recent_garbage}) {
    hasher.add(field);
  }
  return hasher.value();
}

std::uint64_t hash_of(const Reply& reply) {
  Hasher hasher;
  if (reply.txn_reply != nullptr) {
    hasher.add(encode_reply(reply).view());
  }
  return hasher.value();
}

std::uint64_t hash_of(std::span<const Pair> records) {
  Hasher hasher;
  for (const Pair& record : records) {
    hasher.add(record.key.view());
    hasher.add(record.value.view());
  }
  return hasher.value();
}

template <class... Kinds>
bool is_one_of(const Operation& operation) {
  return (std::holds_alternative<Kinds>(operation) || ...);
}

bool has_lower_safe_points(const RangeState& state, const mvcc::GcState& former) {
  return state.gc_state.txn_safe_point < former.txn_safe_point || state.gc_state.safe_point < former.safe_point;
}

bool ends_after(ByteView end, ByteView other) { return !other.empty() && (end.empty() || end > other); }

/// True if all keys that the request names are in the range.
bool is_inside(const Operation& operation, const Descriptor& range) {
  const auto has = [&](const Buffer& key) { return range.contains(key.view()); };
  if (const auto* get = std::get_if<Get>(&operation)) {
    return std::ranges::all_of(get->keys, has);
  }
  if (const auto* put = std::get_if<Put>(&operation)) {
    return std::ranges::all_of(put->pairs, has, &Pair::key);
  }
  if (const auto* erase = std::get_if<Erase>(&operation)) {
    return std::ranges::all_of(erase->keys, has);
  }
  if (const auto* erase = std::get_if<EraseRange>(&operation)) {
    return has(erase->from) && (erase->to.empty() || !ends_after(erase->to.view(), range.end));
  }
  if (const auto* inner = std::get_if<mvcc::Operation>(&operation)) {
    if (const auto* erase = std::get_if<mvcc::EraseRange>(inner)) {
      return is_inside(EraseRange{Buffer::adopt(mvcc::encode_key(erase->from.view())),
                                  Buffer::adopt(mvcc::encode_bound(erase->to.view()))},
                       range);
    }
    return std::ranges::all_of(mvcc::keys_of(*inner),
                               [&](ByteView key) { return range.contains(mvcc::encode_key(key)); });
  }
  const auto* swap = std::get_if<CompareAndSwap>(&operation);
  return swap == nullptr || has(swap->pair.key);
}

Scan cut_to(const Descriptor& range, Scan scan) {
  if (scan.from.view() < range.start) {
    scan.from = Buffer::copy_of(range.start);
  }
  if (ends_after(scan.to.view(), range.end)) {
    scan.to = Buffer::copy_of(range.end);
  }
  return scan;
}

bool are_equal(std::span<const Pair> some, std::span<const Pair> others) {
  return std::ranges::equal(some, others, {}, &Pair::value, &Pair::value);
}

}  // namespace

// ---- clients --------------------------------------------------------------------------------------------

Checker::Call Checker::on_request(const Request& request) {
  if (!request.is_read()) {
    const bool is_unique = writes_.emplace(encode_request(request).view(), calls_.size()).second;
    QUORATE_ASSERT(is_unique, "the checker tells writes apart by their bytes", request.range);
  }
  calls_.push_back({.request = request, .at = keys_.now(), .earliest = clocks.earliest});
  return calls_.size() - 1;
}

std::string Checker::on_reply(Call call, const Reply& reply) {
  Invocation& invocation = calls_[call];
  if (invocation.request.is_read()) {
    return reply.code == ReplyCode::done ? check_read(invocation, reply) : "";
  }
  if (reply.code == ReplyCode::unknown) {
    return {};
  }
  invocation.is_refused = reply.code != ReplyCode::done && reply.code != ReplyCode::mismatch;
  const bool is_true = invocation.is_refused
                           ? invocation.applied != ReplyCode::done
                           : invocation.applied == reply.code && are_equal(invocation.former, reply.pairs);
  if (is_true) {
    return {};
  }
  return "RG-2: " + text_of(invocation.request) + " is answered with " + text_of(reply) + ", but " +
         (invocation.applied ? "its result was " + text_of(Reply{*invocation.applied, invocation.former})
                             : "no replica has executed it");
}

std::string Checker::check_read(const Invocation& invocation, const Reply& reply) const {
  const Request& request = invocation.request;
  const bool is_dump = std::holds_alternative<Dump>(request.operation) && !reply.ranges.empty();
  const auto range = ranges_.find(request.range);
  const Service* service = nullptr;
  if (range != ranges_.end()) {
    const auto found = range->second.versions.find(is_dump ? reply.ranges.front().version : request.version);
    service = found == range->second.versions.end() ? nullptr : &found->second;
  }
  if (service == nullptr || service->until <= invocation.at || !is_inside(request.operation, service->descriptor)) {
    return "RG-3: " + text_of(request) +
           " is answered, but this version of the range has not served these keys since "
           "the request";
  }
  const Moment first = std::max(invocation.at, service->from);
  const Moment last = std::min(keys_.now(), service->until - 1);
  for (Moment at = last + 1; at > first; --at) {
    if (read_fits(at - 1, invocation, service->descriptor, reply)) {
      return {};
    }
  }
  const auto keys_at = [&](Moment at) {
    return keys_.describe(at, service->descriptor.start, service->descriptor.end);
  };
  return "RG-1: " + text_of(request) + " is answered with " + text_of(reply) + "; at the request the range had " +
         keys_at(first) + ", and at the answer " + keys_at(last);
}

bool Checker::read_fits(Moment at, const Invocation& invocation, const Descriptor& range, const Reply& reply) const {
  const Clocks during{invocation.earliest.unix_ms < clocks.earliest.unix_ms ? invocation.earliest : clocks.earliest,
                      clocks.latest};
  const Operation& operation = invocation.request.operation;
  if (const auto* get = std::get_if<Get>(&operation)) {
    return keys_.fits(at, during, get->keys, reply.pairs);
  }
  if (const auto* sum = std::get_if<Checksum>(&operation)) {
    const Scan cut = cut_to(range, {sum->from, sum->to});
    return keys_.fits(at, during, Checksum{cut.from, cut.to}, reply.checksum);
  }
  const auto* dump = std::get_if<Dump>(&operation);
  const Scan scan = dump == nullptr ? std::get<Scan>(operation) : Scan{.from = dump->from, .limit = UINT32_MAX};
  return keys_.fits(at, during, cut_to(range, scan), reply.pairs);
}

// ---- replicas -------------------------------------------------------------------------------------------

bool Checker::is_new(RangeId range, LogIndex index) const {
  const auto found = ranges_.find(range);
  return found != ranges_.end() && index > found->second.points.rbegin()->first;
}

std::string Checker::compare(const Range& range, LogIndex index, const RangeState& state, const Reply& reply) const {
  const auto point = range.points.find(index);
  const bool has_same_state = point != range.points.end() && point->second.state == hash_of(state);
  if (has_same_state && point->second.code == reply.code && point->second.reply == hash_of(reply)) {
    return {};
  }
  return "RG-4: entry " + std::to_string(index.value()) +
         " has another result than on the first replica: " + text_of(reply) + ", " + text_of(state);
}

std::string Checker::on_command_applied(const AppliedCommand& applied) {
  const auto found = ranges_.find(applied.after.descriptor.id);
  if (found == ranges_.end()) {
    return "RG-4: " + text_of(applied.request) +
           " is executed by a replica that was never born: " + text_of(applied.after);
  }
  Range& range = found->second;
  if (!is_new(found->first, applied.index)) {
    return compare(range, applied.index, applied.after, applied.reply);
  }
  const bool has_served = !range.state.is_sealed() && !range.is_replaced;
  const bool is_of_client =
      is_one_of<Put, Erase, EraseRange, CompareAndSwap, mvcc::Operation>(applied.request.operation);
  const std::string wrong = is_of_client ? take_write(applied, range) : take_change(applied, range);
  range.state = applied.after;
  const Moment keys = has_served ? keys_.now() : range.points.rbegin()->second.keys;
  range.points[applied.index] = {hash_of(applied.after), applied.reply.code, keys, hash_of(applied.reply)};
  range.points[applied.index].time_ms = applied.time.unix_ms;
  return wrong.empty() && !is_of_client ? check_cover() : wrong;
}

std::string Checker::take_write(const AppliedCommand& applied, const Range& range) {
  const Request& request = applied.request;
  const ReplyCode code = applied.reply.code;
  if (code != ReplyCode::done && code != ReplyCode::mismatch) {
    return {};
  }
  const Descriptor& descriptor = range.state.descriptor;
  const bool is_misrouted = request.range != descriptor.id || request.version != descriptor.version;
  if (range.state.is_sealed() || is_misrouted || !is_inside(request.operation, descriptor)) {
    return "RG-3: " + text_of(request) + " is accepted by " + text_of(range.state);
  }
  if (is_one_of<mvcc::Operation>(request.operation)) {
    return {};
  }
  const auto call = writes_.find(std::string(encode_request(request).view()));
  Invocation* const invocation = call == writes_.end() ? nullptr : &calls_[call->second];
  if (invocation == nullptr || (invocation->applied && !invocation->may_repeat) ||
      (invocation->is_refused && code == ReplyCode::done)) {
    const char* objection = "it was refused";
    if (invocation == nullptr) {
      objection = "no client has sent it";
    } else if (invocation->applied) {
      objection = "it was executed before";
    }
    return "RG-2: " + text_of(request) + " takes effect, but " + objection;
  }
  invocation->applied = code;
  invocation->former = applied.reply.pairs;
  if (range.is_replaced) {
    return {};
  }
  if (const auto* swap = std::get_if<CompareAndSwap>(&request.operation)) {
    return take_swap(applied, *swap);
  }
  keys_.advance();
  if (const auto* put = std::get_if<Put>(&request.operation)) {
    std::ranges::for_each(put->pairs, [&](const Pair& pair) { keys_.put(pair, applied.time); });
  } else if (const auto* erase = std::get_if<Erase>(&request.operation)) {
    std::ranges::for_each(erase->keys, [&](const Buffer& key) { keys_.erase(key.view()); });
  } else {
    const auto& interval = std::get<EraseRange>(request.operation);
    keys_.erase(interval.from.view(), interval.to.empty() ? descriptor.end : interval.to.view());
  }
  return {};
}

std::string Checker::take_swap(const AppliedCommand& applied, const CompareAndSwap& swap) {
  const Reply& reply = applied.reply;
  const auto former = reply.pairs.empty() ? std::nullopt : std::optional(reply.pairs.front().value);
  if (!keys_.fits(keys_.now(), {applied.time, clocks.latest}, {&swap.pair.key, 1}, reply.pairs) ||
      (former == swap.expected) != (reply.code == ReplyCode::done)) {
    const Descriptor& range = applied.after.descriptor;
    return "RG-1: " + text_of(applied.request) + " has the result " + text_of(reply) + ", but the range has " +
           keys_.describe(keys_.now(), range.start, range.end);
  }
  if (reply.code == ReplyCode::done) {
    keys_.advance();
    keys_.put(swap.pair, applied.time);
  }
  return {};
}

/// Checks an internal command, such as a split or a merge step. It changes no value, but may move keys between ranges.
std::string Checker::take_change(const AppliedCommand& applied, Range& range) {
  const Descriptor& before = range.state.descriptor;
  const Descriptor& after = applied.after.descriptor;
  if (range.state.is_sealed() && hash_of(applied.after) != hash_of(range.state)) {
    return "RG-3: " + text_of(applied.request) + " changes a sealed range to " + text_of(applied.after);
  }
  if (after.version == before.version && applied.after.is_sealed() == range.state.is_sealed()) {
    return after == before ? "" : "RG-3: " + text_of(before) + " becomes " + text_of(after) + " without a new version";
  }
  keys_.advance();
  end_service(range);
  if (!applied.after.is_sealed() && !range.is_replaced) {
    range.versions[after.version] = {after, keys_.now()};
  }
  if (std::holds_alternative<Split>(applied.request.operation)) {
    for (const Descriptor& part : applied.reply.ranges) {
      const auto is_bad_child = [&] { return knows(part.id) || part.voters != before.voters || !before.is_steady(); };
      if (part.id != after.id && is_bad_child()) {
        return "RG-4: " + text_of(before) + " gives birth to " + text_of(part) + ", with a used id or other members";
      }
      if (part.id != after.id) {
        add_range(part, range.is_replaced);
        ranges_.at(part.id).inherited = range.state.gc_state;
      }
    }
  } else if (const auto* absorb = std::get_if<Absorb>(&applied.request.operation)) {
    Range& source = ranges_.at(absorb->merge.source);
    if (!source.state.is_sealed() || source.is_merged || after.version <= source.state.descriptor.version) {
      return "RG-3: " + text_of(after) + " has absorbed " + text_of(source.state);
    }
    if (has_lower_safe_points(applied.after, source.state.gc_state)) {
      return "TX-5: " + text_of(applied.after) + " has lost the limits of " + text_of(source.state);
    }
    source.is_merged = !range.is_replaced;
  }
  return {};
}

void Checker::add_range(const Descriptor& descriptor, bool is_replaced) {
  Range& range = ranges_[descriptor.id];
  range.state.descriptor = descriptor;
  range.points[LogIndex(1)] = {.keys = keys_.now()};
  range.is_replaced = is_replaced;
  if (!is_replaced) {
    range.versions[descriptor.version] = {descriptor, keys_.now()};
  }
}

void Checker::end_service(Range& range) {
  if (!range.versions.empty()) {
    Moment& until = range.versions.rbegin()->second.until;
    until = std::min(until, keys_.now());
  }
}

std::string Checker::on_configured(LogIndex index, const RangeState& after) {
  const auto found = ranges_.find(after.descriptor.id);
  if (found == ranges_.end()) {
    return "RG-4: a replica that was never born executes a change of members: " + text_of(after);
  }
  Range& range = found->second;
  if (!is_new(found->first, index)) {
    return compare(range, index, after, Reply());
  }
  range.state = after;
  const Moment keys = range.points.rbegin()->second.keys;
  range.points[index] = {hash_of(after), ReplyCode::done, keys};
  return {};
}

std::string Checker::on_seen(LogIndex index, const RangeState& state, std::optional<std::span<const Pair>> keys) {
  const Descriptor& descriptor = state.descriptor;
  const auto found = ranges_.find(descriptor.id);
  if (found == ranges_.end() || index.is_none()) {
    return "RG-4: a replica was never born: " + text_of(state);
  }
  Range& range = found->second;
  Point& point = std::prev(range.points.upper_bound(index))->second;
  if (!point.state && (range.points.size() > 1 || descriptor == range.state.descriptor)) {
    point.state = hash_of(state);
  }
  const auto where = [&] {
    return "RG-4: at index " + std::to_string(index.value()) + " a replica is " + text_of(state);
  };
  if (point.state != hash_of(state)) {
    return where() + ", unlike the first one";
  }
  if (has_lower_safe_points(state, range.inherited)) {
    return "TX-5: " + text_of(state) + " has lost the limits of its parent";
  }
  if (keys && kind_of(descriptor.id) == KeySpaceKind::transactional) {
    point.records = point.records.value_or(hash_of(*keys));
    return point.records == hash_of(*keys) ? "" : where() + ", with other records than the first one";
  }
  const Scan all{Buffer::copy_of(descriptor.start), Buffer::copy_of(descriptor.end), UINT32_MAX};
  if (keys && !range.is_replaced && !keys_.fits(point.keys, {WallTime{}, clocks.latest}, all, *keys)) {
    return where() + " with " + text_of(*keys) + ", but it should have " +
           keys_.describe(point.keys, descriptor.start, descriptor.end);
  }
  return {};
}

std::string Checker::on_bootstrapped(const RangeState& state, std::span<const Pair> keys) {
  const Descriptor& descriptor = state.descriptor;
  if (std::string lost = recovery_check_.check(descriptor, keys, keys_, {WallTime{}, clocks.latest}); !lost.empty()) {
    return lost;
  }
  keys_.advance();
  recovery_check_.put_uncertain(descriptor, keys_);
  for (auto& [id, range] : ranges_) {
    const Descriptor& other = range.state.descriptor;
    if (!range.is_merged && (descriptor.contains(other.start) || other.contains(descriptor.start))) {
      range.is_replaced = true;
      end_service(range);
    }
  }
  keys_.erase(descriptor.start, descriptor.end);
  for (const Pair& pair : keys) {
    if (!keys_.restore(pair)) {
      return "RG-1: " + text_of(descriptor) + " begins with " + text_of({&pair, 1}) + ", which nobody has written";
    }
  }
  add_range(descriptor, false);
  return check_cover();
}

void Checker::on_survivor(LogIndex applied, const RangeState& state, std::span<const Logged> unapplied) {
  const Range& range = ranges_.at(state.descriptor.id);
  Moment newest = std::prev(range.points.upper_bound(applied))->second.keys;
  bool is_committed = true;
  for (const Logged& command : unapplied) {
    const auto point = range.points.find(command.index);
    is_committed = is_committed && point != range.points.end() && point->second.time_ms == command.time.unix_ms;
    if (is_committed) {
      newest = point->second.keys;
    } else {
      recovery_check_.add(command);
    }
  }
  for (const auto& [version, service] : range.versions) {
    if (version >= state.descriptor.version && service.from <= newest) {
      recovery_check_.add(service.descriptor, std::min(newest, service.until - 1));
    }
  }
}

std::vector<const RangeState*> Checker::present() const {
  std::vector<const RangeState*> states;
  for (const auto& [id, range] : ranges_) {
    if (!range.is_merged && !range.is_replaced) {
      states.push_back(&range.state);
    }
  }
  std::ranges::stable_sort(states, {}, [](const RangeState* state) { return ByteView(state->descriptor.start); });
  return states;
}

/// Gaps between ranges are allowed after an unsafe recovery. A lost range may have absorbed its neighbour without the
/// survivors knowing it. Its replacement then leaves a gap until that neighbour is replaced too.
std::string Checker::check_cover() const {
  const bool may_have_gaps = std::ranges::any_of(ranges_, [](const auto& one) { return one.second.is_replaced; });
  const Descriptor* left = nullptr;
  for (const RangeState* state : present()) {
    const Descriptor& range = state->descriptor;
    bool is_misplaced{};
    if (left == nullptr) {
      is_misplaced = !range.start.empty() && !may_have_gaps;
    } else if (may_have_gaps) {
      is_misplaced = left->end.empty() || left->end > range.start;
    } else {
      is_misplaced = left->end.empty() || left->end != range.start;
    }
    if (is_misplaced) {
      return "RG-3: " + text_of(range) + " follows " + (left == nullptr ? "no range" : text_of(*left));
    }
    left = &range;
  }
  return left == nullptr || left->end.empty() || may_have_gaps ? "" : "RG-3: no range follows " + text_of(*left);
}

}  // namespace quorate::ranges::simulated
