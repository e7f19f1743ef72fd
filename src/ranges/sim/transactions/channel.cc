#include "ranges/sim/transactions/channel.h"

#include <algorithm>
#include <utility>

#include "base/match.h"
#include "ranges/sim/event_text.h"
#include "ranges/sim/transaction_text.h"

namespace quorate::ranges::simulated {
namespace {

constexpr Duration kClientLatency = std::chrono::milliseconds(1);
constexpr const char* kReadPrefixes[] = {"", "on any replica: ", "stale: "};  // by ReadFrom

}  // namespace

void Channel::after(Duration delay, Action action) {
  actions_[++actions_made_] = std::move(action);
  cluster_.schedule(delay, Callback<>::to<&Channel::carry_out>(this, actions_made_));
}

void Channel::carry_out(std::uint64_t number) { actions_.extract(number).mapped()(); }

Duration Channel::up_to(Duration max) { return max * static_cast<int>(random_.between(0, 100)) / 100; }

NodeId Channel::any_server() {
  // Includes paused servers, which resume with stale state.
  const std::vector<Server*> servers = cluster_.servers(&Server::is_running);
  return servers.empty() ? NodeId(1) : servers[random_.between(0, servers.size() - 1)]->id();
}

/// Usually picks a server that believes it leads the range table, which may be a deposed leader.
NodeId Channel::timestamp_server() {
  const std::vector<Server*> leaders = cluster_.servers([](const Server& server) {
    return server.is_running() &&
           server.host().status(range_table_group(KeySpaceKind::transactional)).role == consensus::Role::leader;
  });
  return leaders.empty() || random_.chance(percent_forwarded_, 100)
             ? any_server()
             : leaders[random_.between(0, leaders.size() - 1)]->id();
}

// ---- calls ----------------------------------------------------------------------------------------------

void Channel::submit(const Route& route, mvcc::Operation operation, Via via, OnReply then) {
  const std::vector<NodeId>& voters = route.range.voters;
  const bool is_routed = via.is_routed;
  NodeId wanted = via.replica;
  if (via.from == ReadFrom::leader) {
    wanted = route.leader;
  } else if (via.replica.is_none()) {
    wanted = voters[random_.between(0, voters.size() - 1)];
  }
  const NodeId server = !is_routed && !wanted.is_none() && cluster_.server(wanted).is_running() ? wanted : any_server();
  const Duration lock_wait = random_.chance(1, 8) ? up_to(cluster_.election_timeout() / 10) : Duration::max();
  Request request{route.range.id, route.range.version, operation, {via.from}};
  Call call{
      .server = server,
      .text = cluster_.is_verbose() ? kReadPrefixes[std::to_underlying(via.from)] + text_of(request) : "a request"};
  call.send = [=, this, request = std::move(request)](Transactions& to, Instant deadline, std::uint64_t number) {
    return is_routed ? to.key_space().route(request, deadline, callback_for<Reply>(number))
                     : to.submit(request, deadline, callback_for<Reply>(number), lock_wait);
  };
  call.then = [server, then = std::move(then)](const Response& response) {
    const Reply* const reply = std::get_if<Reply>(&response);
    reply != nullptr ? then(server, *reply) : then(server, {.code = ReplyCode::unknown});
  };
  call.check_response = [this, via, range = route.range, operation = std::move(operation)](
                            HistoryRecorder::Before before, const Response& response) {
    // Destroying an interval has no timestamp, so a stale read may still see its keys.
    before.commits = via.from == ReadFrom::applied_state && read_ts_of(operation) != mvcc::kLatest ? 0 : before.commits;
    const auto& reply = std::get<Reply>(response);
    cluster_.result().acknowledged += reply.code == ReplyCode::done || reply.code == ReplyCode::mismatch ? 1 : 0;
    cluster_.result().unknown += reply.code == ReplyCode::unknown ? 1 : 0;
    recorder_.on_completed(before, range, operation, reply);
  };
  begin(std::move(call));
}

std::pair<NodeId, Timestamp> Channel::safe_timestamp() {
  const Server& server = cluster_.server(any_server());
  if (!server.is_running() || cluster_.is_paused(server)) {
    return {};
  }
  const Timestamp ts = transactions_of(server).safe_timestamp();
  checker_.on_safe_timestamp(ts);
  return {server.id(), ts};
}

Channel::OnResponse Channel::with_timestamp(OnTimestamp then) {
  return [then = std::move(then)](const Response& response) {
    const auto* ts = std::get_if<Result<Timestamp>>(&response);
    then(ts != nullptr && *ts ? std::optional(**ts) : std::nullopt);
  };
}

void Channel::timestamp(OnTimestamp then, Timestamp floor) {
  // Occasionally request a large batch. It can exhaust the logical counter of a millisecond, which tests timestamps
  // that run ahead of the clock.
  std::uint32_t max_count = 2;
  if (floor != 0) {
    max_count = 1;
  } else if (random_.chance(1, 10)) {
    max_count = kMaxTimestamps;
  }
  const auto count = static_cast<std::uint32_t>(random_.between(1, max_count));
  Call call{.server = timestamp_server(), .text = "timestamps", .then = with_timestamp(std::move(then))};
  call.send = [=, this](Transactions& to, Instant deadline, std::uint64_t number) {
    const TimestampTo callback = callback_for<Result<Timestamp>>(number);
    return floor == 0 ? to.timestamps(count, deadline, callback) : to.timestamp_above(floor, deadline, callback);
  };
  call.check_response = [=, this](const HistoryRecorder::Before& before, const Response& response) {
    if (const auto& last = std::get<Result<Timestamp>>(response)) {
      ++cluster_.result().acknowledged;
      cluster_.check(checker_.on_timestamps({.floor = std::max(before.floor, floor)}, *last - count + 1, *last));
      constexpr std::int64_t kDayMs = 24 * 3600 * 1000;
      if (static_cast<std::int64_t>(mvcc::physical_ms_of(*last)) > sim::wall_time_at(cluster_.now()).unix_ms + kDayMs) {
        cluster_.fail("TX-1: the timestamp " + time_text(*last) + " follows the one clock that is wrong");
      }
    }
  };
  begin(std::move(call));
}

void Channel::set_service_safe_point(std::string name, Timestamp at, Duration ttl, OnTimestamp then) {
  Call call{.server = any_server(),
            .text = (ttl == Duration() ? "release " : "hold ") + name + " " + time_text(at),
            .then = with_timestamp(std::move(then))};
  call.send = [=, this](Transactions& to, Instant deadline, std::uint64_t number) {
    return to.set_service_safe_point(name, at, ttl, deadline, callback_for<Result<Timestamp>>(number));
  };
  begin(std::move(call));
}

void Channel::raise_safe_point(Timestamp safe_point, OnTimestamp then) {
  Call call{
      .server = any_server(), .text = "safe point " + time_text(safe_point), .then = with_timestamp(std::move(then))};
  call.send = [=, this](Transactions& to, Instant deadline, std::uint64_t number) {
    return to.raise_safe_point(safe_point, deadline, callback_for<Result<Timestamp>>(number));
  };
  begin(std::move(call));
}

void Channel::raise_txn_safe_point(Timestamp txn_safe_point, OnTimestamp then) {
  Call call{.server = any_server(),
            .text = "transaction safe point " + time_text(txn_safe_point),
            .then = with_timestamp(std::move(then))};
  call.send = [=, this](Transactions& to, Instant deadline, std::uint64_t number) {
    return to.raise_txn_safe_point(txn_safe_point, deadline, callback_for<Result<Timestamp>>(number));
  };
  begin(std::move(call));
}

void Channel::resolve(std::vector<mvcc::Lock> locks, Action then) {
  Call call{
      .server = any_server(), .text = "resolve locks", .then = [then = std::move(then)](const Response&) { then(); }};
  call.send = [this, locks = std::move(locks)](Transactions& to, Instant deadline, std::uint64_t number) {
    return to.resolve(locks, deadline, callback_for<Result<bool>>(number));
  };
  begin(std::move(call));
}

// ---- the lifecycle of a call-----------------------------------------------------------------------------

void Channel::begin(Call call) {
  const std::uint64_t number = ++calls_made_;
  calls_[number] = std::move(call);
  const Duration timeout = cluster_.election_timeout();
  const bool is_late = !is_healed_ && random_.chance(1, 30);
  if (is_late) {
    cluster_.trace({"sim.late_request"});
  }
  if (is_late || (!is_healed_ && random_.chance(1, 30))) {
    cluster_.schedule(kClientLatency + up_to(timeout / 20), Callback<>::to<&Channel::give_up>(this, number));
  }
  const bool is_slow = !is_healed_ && random_.chance(1, 50);
  Duration max{};
  if (!is_late) {
    max = is_slow ? 2 * timeout : kClientLatency;
  } else if (random_.chance(1, 2)) {
    max = timeout / 2;
  } else {
    max = 8 * timeout;
  }
  cluster_.schedule(up_to(max), Callback<>::to<&Channel::arrive>(this, number));
}

void Channel::arrive(std::uint64_t number) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) {
    return;
  }
  Call& call = found->second;
  const Server& server = cluster_.server(call.server);
  if (!server.is_running()) {
    on_process_ended(server);
    return;
  }
  if (cluster_.is_paused(server)) {
    cluster_.schedule(up_to(cluster_.election_timeout()), Callback<>::to<&Channel::give_up>(this, number));
    cluster_.queue().schedule(cluster_.now(), server.process(), Callback<>::to<&Channel::arrive>(this, number));
    return;
  }
  if (cluster_.is_verbose()) {
    cluster_.log_event("request " + std::to_string(number) + " to " + text_of(server.id()) + ": " + call.text);
  }
  const Instant deadline = server.now() + cluster_.election_timeout() * static_cast<int>(random_.between(1, 30)) / 10;
  call.before = checker_.now();
  is_sending_ = true;
  call.ticket = call.send(transactions_of(server), deadline, number);
  is_sending_ = false;
}

void Channel::give_up(std::uint64_t number) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) {
    return;
  }
  Call& call = found->second;
  notify_client(call, {});
  const Server& server = cluster_.server(call.server);
  if (call.ticket != 0 && !cluster_.is_paused(server) && random_.chance(1, 2)) {
    transactions_of(server).key_space().abandon(call.ticket);
    calls_.erase(found);
  }
}

void Channel::on_response(std::uint64_t number, Response response) {
  const auto text = [&] {
    return std::visit(
        Match{[](std::monostate) { return std::string(); }, [](const Reply& reply) { return text_of(reply); },
              [](const Result<Timestamp>& ts) { return ts ? time_text(*ts) : ts.error().text; },
              [](const Result<bool>& is_done) -> std::string {
                if (!is_done) {
                  return is_done.error().text;
                }
                if (*is_done) {
                  return "done";
                }
                return "a transaction is alive";
              }},
        response);
  };
  if (cluster_.is_verbose()) {
    cluster_.log_event("reply " + std::to_string(number) + ": " + text());
  }
  if (is_sending_ || !calls_.contains(number)) {
    cluster_.fail("RG-2: request " + std::to_string(number) +
                  " is answered twice, inside its call, or after it was abandoned: " + text());
    return;
  }
  Call call = std::move(calls_.extract(number).mapped());
  if (call.check_response) {
    call.check_response(call.before, response);
  }
  notify_client(call, std::move(response));
}

void Channel::notify_client(Call& call, Response response) {
  if (call.then) {
    const bool is_slow = !is_healed_ && random_.chance(1, 100);
    after(up_to(is_slow ? 2 * cluster_.election_timeout() : kClientLatency),
          [then = std::exchange(call.then, nullptr), response = std::move(response)] { then(response); });
  }
}

void Channel::on_process_ended(const Server& server) {
  for (auto call = calls_.begin(); call != calls_.end();) {
    if (call->second.server == server.id()) {
      notify_client(call->second, {});
      call = calls_.erase(call);
    } else {
      ++call;
    }
  }
}

std::string Channel::any_open_call() const {
  return calls_.empty()
             ? ""
             : "request " + std::to_string(calls_.begin()->first) + " at " + text_of(calls_.begin()->second.server);
}

}  // namespace quorate::ranges::simulated
