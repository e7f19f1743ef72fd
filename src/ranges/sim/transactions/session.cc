#include "ranges/sim/transactions/session.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <variant>

#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges::simulated {
namespace {

/// The trace point for a crash in each stage, indexed by Session::Stage.
constexpr std::array<std::string_view, 7> kCrashPoints = {
    "sim.crash_at_lock",     "sim.crash_at_prewrite", "sim.crash_at_commit", "sim.crash_at_secondaries",
    "sim.crash_at_rollback", "sim.crash_at_resolve",  "sim.crash_at_backup"};

}  // namespace

std::vector<Buffer> buffers_of(const Keys& keys) {
  std::vector<Buffer> buffers;
  for (const std::string& key : keys) {
    buffers.push_back(Buffer::copy_of(key));
  }
  return buffers;
}

struct Session::Sending {
  Batches batches;
  std::size_t keys_left = 0;
};

Session::Session(ClientContext& side, Instant end, ClientFaults faults)
    : side_(side), client_(side.routes.any_client()), faults_(faults), end_(end) {}

// ---- time -----------------------------------------------------------------------------------------------

Duration Session::tenths(std::uint64_t min, std::uint64_t max) const {
  return side_.cluster.election_timeout() * static_cast<int>(side_.random.between(10 * min, 10 * max)) / 100;
}

Timestamp Session::before(Timestamp ts, std::uint64_t max_tenths) const {
  return ts - mvcc::timestamp_at(static_cast<std::uint64_t>(tenths(0, max_tenths) / std::chrono::milliseconds(1)));
}

void Session::after(Duration delay, Action action) {
  side_.channel.after(delay, [this, action = std::move(action)] {
    if (!has_ended()) {
      action();
    }
  });
}

void Session::back_off(Action again) { after(tenths(0, 1U << std::min(back_offs_++, 6U)) / 4, std::move(again)); }

void Session::enter(Stage stage, Action proceed) {
  back_offs_ = stage == Stage::resolve ? back_offs_ : 0;
  if (faults_ == ClientFaults::stalls_and_crashes && chance(1, stage == Stage::secondaries ? 5 : 30)) {
    side_.cluster.trace({kCrashPoints[std::to_underlying(stage)]});
    last_requests_ = side_.random.between(0, 2);
    proceed();
    end();
  } else if (faults_ != ClientFaults::none && chance(1, stage == Stage::backup || stage == Stage::commit ? 5 : 25)) {
    side_.cluster.trace({"sim.client_stalled"});
    is_stalled_ = true;
    after(tenths(1, chance(3, 4) ? 15 : 80), [this, proceed = std::move(proceed)] {
      is_stalled_ = false;
      proceed();
    });
  } else {
    proceed();
  }
}

// ---- requests -------------------------------------------------------------------------------------------

void Session::timestamp(const std::function<void(Timestamp)>& then, Timestamp floor) {
  const auto on_response = [=, this](std::optional<Timestamp> ts) {
    if (!ts) {
      back_off([=, this] { timestamp(then, floor); });
    } else if (!has_ended()) {
      then(*ts);
    }
  };
  side_.channel.timestamp(on_response, floor);
}

void Session::send(Keys keys, Batches batches) {
  const auto sending = std::make_shared<Sending>(Sending{std::move(batches), keys.size()});
  if (keys.empty() && sending->batches.then) {
    sending->batches.then();
  }
  send_batches(std::move(keys), sending);
}

void Session::send_batches(Keys keys, const std::shared_ptr<Sending>& sending) {
  while (!keys.empty()) {
    const std::optional<Route> route = side_.routes.find(client_, mvcc::encode_key(keys.front()));
    if (!route) {
      back_off([this, keys, sending] { send_batches(keys, sending); });
      return;
    }
    Keys batch;
    Keys others;
    for (std::string& key : keys) {
      (batch.empty() || route->range.contains(mvcc::encode_key(key)) ? batch : others).push_back(std::move(key));
    }
    const Action again = [this, batch, sending] { send_batches(batch, sending); };
    const Action done = [size = batch.size(), sending] {
      if ((sending->keys_left -= size) == 0 && sending->batches.then) {
        sending->batches.then();
      }
    };
    const auto on_reply = [batch, sending, next = Batches::Next{done, again}](const mvcc::Reply& reply) {
      sending->batches.on_reply ? sending->batches.on_reply(batch, reply, next) : next.done();
    };
    attempt(*route, sending->batches.make(batch), false, on_reply, again);
    keys = sending->batches.is_only_first ? Keys() : std::move(others);
  }
}

void Session::send_to(const std::string& bound, const mvcc::Operation& operation, bool is_routed,
                      const std::function<void(const Descriptor&, const mvcc::Reply&)>& then) {
  send_to_range(bound, [operation](const Descriptor&) { return operation; }, is_routed, then);
}

void Session::send_to_range(const std::string& bound, const std::function<mvcc::Operation(const Descriptor&)>& make,
                            bool is_routed, const std::function<void(const Descriptor&, const mvcc::Reply&)>& then) {
  const Action again = [=, this] { send_to_range(bound, make, is_routed, then); };
  const std::optional<Route> route = side_.routes.find(client_, bound);
  if (!route || !route->range.contains(bound)) {
    back_off(again);
    return;
  }
  attempt(
      *route, make(route->range), is_routed,
      [then, range = route->range](const mvcc::Reply& reply) { then(range, reply); }, again);
}

void Session::attempt(const Route& route, mvcc::Operation operation, bool is_routed,
                      std::function<void(const mvcc::Reply&)> then, Action again) {
  if (has_ended() || last_requests_ == 0U) {
    return;
  }
  if (last_requests_) {
    --*last_requests_;
  }
  const bool is_prewrite = std::holds_alternative<mvcc::Prewrite>(operation);
  const auto on_reply = [=, this, range = route.range.id, then = std::move(then), again = std::move(again)](
                            NodeId server, const Reply& reply) {
    is_in_doubt_ = is_in_doubt_ || (is_prewrite && reply.code == ReplyCode::unknown);
    if (has_ended()) {
      return;
    }
    if (reply.code == ReplyCode::done || reply.code == ReplyCode::mismatch) {
      then(reply.transactional());
    } else if (reply.code == ReplyCode::invalid) {
      end();
    } else {
      side_.routes.on_refused(client_, range, server, reply);
      read_via_ = {};
      back_off(again);
    }
  };
  const Via via = is_routed || read_ts_of(operation) == 0 ? Via{is_routed} : read_via_;
  side_.channel.submit(route, std::move(operation), via, on_reply);
}

}  // namespace quorate::ranges::simulated
