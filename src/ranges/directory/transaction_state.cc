#include "ranges/directory/transaction_state.h"

#include <algorithm>
#include <utility>

#include "base/injected_bug.h"
#include "base/match.h"
#include "codec/field_list.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::ranges {
namespace {

/// The position in TransactionCommand, from 1.
enum TransactionCommandKind : std::uint8_t { kTakeWindow = 1, kSetHold, kWantSafePoint, kRaiseFence, kRaiseSafePoint };

void take_window(const TakeWindow& take, Window& window) {
  if (take.time_ms < window.time_ms) {
    return;
  }
  const bool is_holder = window.holder == take.node &&
                         (window.incarnation == take.incarnation || QUORATE_INJECTED_BUG(window_survives_restart));
  if (!is_holder) {
    window.begin_ms = QUORATE_INJECTED_BUG(window_begins_at_own_time) ? take.time_ms : window.end_ms;
  }
  window.holder = take.node;
  window.incarnation = take.incarnation;
  window.time_ms = std::max(take.time_ms, window.begin_ms);
  window.end_ms = std::max(window.end_ms, window.time_ms + take.length_ms);
}

void remove_expired(std::vector<Hold>& holds, std::uint64_t time_ms) {
  std::erase_if(holds, [time_ms](const Hold& hold) { return hold.expires_ms <= time_ms; });
}

void set_hold(const SetHold& set, TransactionState& state) {
  std::vector<Hold>& holds = state.holds;
  remove_expired(holds, set.time_ms);
  const bool is_release = set.hold.expires_ms <= set.time_ms;
  if (!is_release && set.hold.at < state.fence && !QUORATE_INJECTED_BUG(hold_granted_below_fence)) {
    return;
  }
  std::erase_if(holds, [&set](const Hold& hold) { return hold.name == set.hold.name; });
  if (!is_release && holds.size() < kMostHolds) {
    holds.insert(std::ranges::upper_bound(holds, set.hold.at, {}, &Hold::at), set.hold);
  }
}

void raise_fence(const RaiseFence& raise, TransactionState& state) {
  remove_expired(state.holds, raise.time_ms);
  const bool is_held = !state.holds.empty() && !QUORATE_INJECTED_BUG(fence_passes_hold);
  state.fence = std::max(state.fence, is_held ? std::min(raise.to, state.holds.front().at) : raise.to);
}

constexpr auto kHoldFields = [](auto& field, auto& hold) { field.in_order(hold.name, hold.at, hold.expires_ms); };
constexpr auto kTransactionStateFields = [](auto& field, auto& state) {
  field.if_set(1, state.window.holder);
  field.if_set(2, state.window.incarnation);
  field.if_set(3, state.window.begin_ms);
  field.if_set(4, state.window.end_ms);
  field.if_set(5, state.window.time_ms);
  field.if_set(6, state.fence);
  field.if_set(7, state.safe_point);
  field.if_set(8, state.wanted);
  field.if_set(9, state.wanted_ms);
  field(10, state.holds, kHoldFields);
};

}  // namespace

void TransactionState::execute(const TransactionCommand& command) {
  std::visit(
      Match{[&](const TakeWindow& one) { take_window(one, window); }, [&](const SetHold& one) { set_hold(one, *this); },
            [&](const WantSafePoint& one) {
              if (one.at > wanted) {
                wanted = one.at;
                wanted_ms = one.time_ms;
              }
            },
            [&](const RaiseFence& one) { raise_fence(one, *this); },
            [&](const RaiseSafePoint& one) { safe_point = std::max(safe_point, std::min(one.to, fence)); }},
      command);
}

const Hold* TransactionState::lowest_hold(std::uint64_t time_ms) const {
  const auto found = std::ranges::find_if(holds, [time_ms](const Hold& hold) { return hold.expires_ms > time_ms; });
  return found == holds.end() ? nullptr : &*found;
}

// ---- formats ------------------------------------------------------------------------------------------------

std::string encode_transaction_command(const TransactionCommand& command) {
  codec::FieldWriter out;
  out.number(1, command.index() + 1);
  std::visit(Match{[&](const TakeWindow& one) {
                     out.number(2, one.time_ms).number(4, one.length_ms);
                     out.number(5, one.node.value()).number(6, one.incarnation.value());
                   },
                   [&](const SetHold& one) {
                     out.number(2, one.time_ms).number(3, one.hold.at);
                     out.number(4, one.hold.expires_ms).bytes(7, one.hold.name);
                   },
                   [&](const WantSafePoint& one) { out.number(2, one.time_ms).number(3, one.at); },
                   [&](const RaiseFence& one) { out.number(2, one.time_ms).number(3, one.to); },
                   [&](const RaiseSafePoint& one) { out.number(3, one.to); }},
             command);
  return out.take();
}

std::optional<TransactionCommand> decode_transaction_command(ByteView bytes) {
  std::uint64_t kind = 0;
  std::uint64_t time_ms = 0;
  mvcc::Timestamp ts = 0;
  std::uint64_t more_ms = 0;
  std::uint64_t node = 0;
  std::uint64_t incarnation = 0;
  std::string name;
  if (!codec::read_fields<1, 2, 3, 4, 5, 6, 7>(bytes, kind, time_ms, ts, more_ms, node, incarnation, name)) {
    return std::nullopt;
  }
  switch (kind) {
    case kTakeWindow: return TakeWindow{NodeId(node), Incarnation(incarnation), time_ms, more_ms};
    case kSetHold: return SetHold{{std::move(name), ts, more_ms}, time_ms};
    case kWantSafePoint: return WantSafePoint{ts, time_ms};
    case kRaiseFence: return RaiseFence{ts, time_ms};
    case kRaiseSafePoint: return RaiseSafePoint{ts};
    default: return std::nullopt;
  }
}

std::string encode_transaction_state(const TransactionState& state) {
  return codec::encode_message(state, kTransactionStateFields);
}

std::optional<TransactionState> decode_transaction_state(ByteView bytes) {
  return codec::decode_message<TransactionState>(bytes, kTransactionStateFields);
}

}  // namespace quorate::ranges
