#include "ranges/range_table/transaction_state.h"

#include <algorithm>
#include <utility>

#include "base/match.h"
#include "codec/field_list.h"

namespace quorate::ranges {
namespace {

void reserve_window(const ReserveWindow& take, TimestampWindow& window) {
  if (take.time_ms < window.time_ms) {
    return;
  }
  const bool is_holder = window.holder == take.node && window.incarnation == take.incarnation;
  if (!is_holder) {
    window.begin_ms = window.end_ms;
  }
  window.holder = take.node;
  window.incarnation = take.incarnation;
  window.time_ms = std::max(take.time_ms, window.begin_ms);
  window.end_ms = std::max(window.end_ms, window.time_ms + take.length_ms);
}

void remove_expired(std::vector<ServiceSafePoint>& service_safe_points, std::uint64_t time_ms) {
  std::erase_if(service_safe_points, [time_ms](const ServiceSafePoint& service_safe_point) {
    return service_safe_point.expires_ms <= time_ms;
  });
}

void set_service_safe_point(const SetServiceSafePoint& set, TransactionState& state) {
  std::vector<ServiceSafePoint>& service_safe_points = state.service_safe_points;
  remove_expired(service_safe_points, set.time_ms);
  const bool is_release = set.service_safe_point.expires_ms <= set.time_ms;
  if (!is_release && set.service_safe_point.at < state.txn_safe_point) {
    return;
  }
  std::erase_if(service_safe_points, [&set](const ServiceSafePoint& service_safe_point) {
    return service_safe_point.name == set.service_safe_point.name;
  });
  if (!is_release && service_safe_points.size() < kMaxServiceSafePoints) {
    service_safe_points.insert(
        std::ranges::upper_bound(service_safe_points, set.service_safe_point.at, {}, &ServiceSafePoint::at),
        set.service_safe_point);
  }
}

void raise_txn_safe_point(const RaiseTxnSafePoint& raise, TransactionState& state) {
  remove_expired(state.service_safe_points, raise.time_ms);
  const bool is_held = !state.service_safe_points.empty();
  state.txn_safe_point =
      std::max(state.txn_safe_point, is_held ? std::min(raise.to, state.service_safe_points.front().at) : raise.to);
}

constexpr Match kTransactionCommandFields{
    [](auto& field, codec::Is<TransactionCommand> auto& command) { field.tagged(1, command); },
    [](auto& field, codec::Is<ReserveWindow> auto& one) {
      field(2, one.time_ms);
      field(4, one.length_ms);
      field(5, one.node);
      field(6, one.incarnation);
    },
    [](auto& field, codec::Is<SetServiceSafePoint> auto& one) {
      field(2, one.time_ms);
      field(3, one.service_safe_point.at);
      field(4, one.service_safe_point.expires_ms);
      field(7, one.service_safe_point.name);
    },
    [](auto& field, codec::Is<RequestSafePoint> auto& one) {
      field(2, one.time_ms);
      field(3, one.at);
    },
    [](auto& field, codec::Is<RaiseTxnSafePoint> auto& one) {
      field(2, one.time_ms);
      field(3, one.to);
    },
    [](auto& field, codec::Is<RaiseSafePoint> auto& one) { field(3, one.to); }};

constexpr auto kServiceSafePointFields = [](auto& field, auto& service_safe_point) {
  field.in_order(service_safe_point.name, service_safe_point.at, service_safe_point.expires_ms);
};
constexpr auto kTransactionStateFields = [](auto& field, auto& state) {
  field.if_set(1, state.timestamp_window.holder);
  field.if_set(2, state.timestamp_window.incarnation);
  field.if_set(3, state.timestamp_window.begin_ms);
  field.if_set(4, state.timestamp_window.end_ms);
  field.if_set(5, state.timestamp_window.time_ms);
  field.if_set(6, state.txn_safe_point);
  field.if_set(7, state.safe_point);
  field.if_set(8, state.wanted);
  field.if_set(9, state.wanted_ms);
  field(10, state.service_safe_points, kServiceSafePointFields);
};

}  // namespace

void TransactionState::apply(const TransactionCommand& command) {
  std::visit(
      Match{[&](const ReserveWindow& one) { reserve_window(one, timestamp_window); },
            [&](const SetServiceSafePoint& one) { set_service_safe_point(one, *this); },
            [&](const RequestSafePoint& one) {
              if (one.at > wanted) {
                wanted = one.at;
                wanted_ms = one.time_ms;
              }
            },
            [&](const RaiseTxnSafePoint& one) { raise_txn_safe_point(one, *this); },
            [&](const RaiseSafePoint& one) { safe_point = std::max(safe_point, std::min(one.to, txn_safe_point)); }},
      command);
}

const ServiceSafePoint* TransactionState::min_service_safe_point(std::uint64_t time_ms) const {
  const auto found = std::ranges::find_if(service_safe_points, [time_ms](const ServiceSafePoint& service_safe_point) {
    return service_safe_point.expires_ms > time_ms;
  });
  return found == service_safe_points.end() ? nullptr : &*found;
}

// ---- formats ------------------------------------------------------------------------------------------------

std::string encode_transaction_command(const TransactionCommand& command) {
  return codec::encode_message(command, kTransactionCommandFields);
}

std::optional<TransactionCommand> decode_transaction_command(ByteView bytes) {
  return codec::decode_message<TransactionCommand>(bytes, kTransactionCommandFields);
}

std::string encode_transaction_state(const TransactionState& state) {
  return codec::encode_message(state, kTransactionStateFields);
}

std::optional<TransactionState> decode_transaction_state(ByteView bytes) {
  return codec::decode_message<TransactionState>(bytes, kTransactionStateFields);
}

}  // namespace quorate::ranges
