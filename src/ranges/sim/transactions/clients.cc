#include "ranges/sim/transactions/clients.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <span>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/mvcc/records.h"
#include "ranges/sim/event_text.h"
#include "ranges/sim/transactions/table_client.h"

namespace quorate::ranges::simulated {
namespace {

constexpr std::ptrdiff_t kMaxSessions = 18;  // not counting stalled sessions
constexpr int kBurstsPerElectionTimeout = 4;
constexpr int kElectionTimeoutsForASession = 14;  // a session's maximum duration; outlasts a simulated client stall

/// Returns a key that still has a lock or a garbage record in this replica; empty if there is none.
std::string key_with_leftovers(const RangeStateMachine& state_machine, const TransactionChecker& checker) {
  // The start_ts of each key's current version. A key's head record is visited before its other records.
  std::map<std::string, Timestamp> present;
  for (const Pair& record : stored_pairs(state_machine)) {
    const mvcc::RecordKey parts = *mvcc::decode_record_key(record.key.view());
    const std::string key = mvcc::decode_bound(parts.encoded);
    if (parts.kind == mvcc::RecordKind::head) {
      const mvcc::Head head = *mvcc::decode_head(record.value.view());
      if (head.lock || !checker.exists(key)) {
        return key;
      }
      present[key] = head.present.start_ts;
    } else if (parts.kind != mvcc::RecordKind::value || parts.ts != present[key]) {
      return key;
    }
  }
  return {};
}

}  // namespace

TransactionClients::TransactionClients(RangeObserver& ranges, sim::Random random) : side_(ranges, random) {
  if (ranges.key_space_options().size() > 1) {
    side_.cluster.trace({"sim.beside_raw_keys"});
  }
  ranges.on_transactional_write = [this](const mvcc::Operation& operation, const Reply& reply) {
    side_.recorder.on_command_applied(operation, reply);
  };
}

void TransactionClients::start(Duration time) {
  end_ = side_.cluster.now() + time;
  side_.channel.after(time, [this] { side_.channel.heal(); });
  change_mix(0);
  act(0);
}

void TransactionClients::change_mix(std::uint64_t) {
  sim::Random& random = side_.random;
  const std::span<const std::string> all = transaction_keys();
  const auto count =
      static_cast<std::size_t>(random.chance(1, 3) ? random.between(3, 6) : random.between(8, all.size()));
  mix_.keys = all.subspan(static_cast<std::size_t>(random.between(0, all.size() - count)), count);
  mix_.percent_erasing = random.chance(1, 4) ? 80 : 15;
  mix_.percent_pessimistic = random.chance(1, 4) ? 90 : 15;
  mix_.percent_async = random.chance(1, 3) ? 90 : 25;
  mix_.percent_follower_reads = random.chance(1, 3) ? 90 : 25;
  if (side_.cluster.now() < end_) {
    side_.cluster.schedule(static_cast<int>(random.between(2, 6)) * side_.cluster.election_timeout(),
                           Callback<>::to<&TransactionClients::change_mix>(this));
  }
}

void TransactionClients::act(std::uint64_t) {
  Cluster& cluster = side_.cluster;
  sim::Random& random = side_.random;
  if (cluster.now() >= end_) {
    return;
  }
  const Duration timeout = cluster.election_timeout();
  cluster.schedule(timeout / kBurstsPerElectionTimeout * static_cast<int>(random.between(0, 20)) / 10,
                   Callback<>::to<&TransactionClients::act>(this));
  side_.recorder.poll_range_tables();
  const auto is_busy = [](const auto& session) { return !session->has_ended() && !session->is_stalled(); };
  if (std::ranges::count_if(sessions_, is_busy) >= kMaxSessions) {
    return;
  }
  const Instant end = std::min(cluster.now() + kElectionTimeoutsForASession * timeout, end_ + timeout);
  for (std::uint64_t left = random.between(1, 5); left > 0; --left) {
    begin<ClientTransaction>(end, mix_);
  }
  if (random.chance(1, 15)) {
    begin<ClientBackup>(
        end, random.chance(1, 3) ? Session::ClientFaults::stalls_and_crashes : Session::ClientFaults::stalls);
  }
  if (random.chance(1, side_.ranges.transaction_options().retention == Duration() ? 10 : 50)) {
    begin<ClientGc>(end, false);
  }
  if (has_tables_ && random.chance(1, 8)) {
    begin<TableClient>(end, tables()[static_cast<std::size_t>(random.between(0, tables().size() - 1))]);
  }
}

std::string TransactionClients::any_open_request() const {
  return std::ranges::all_of(sessions_, &Session::has_ended) ? side_.channel.any_open_call() : "a client works";
}

// ---- after the last fault -------------------------------------------------------------------------------

void TransactionClients::continue_backup() {
  if (backup_ == nullptr || backup_->has_ended()) {
    backup_ = &begin<ClientBackup>(Instant::max(), Session::ClientFaults::none);
  }
}

std::string TransactionClients::clean_up() {
  side_.recorder.poll_range_tables();
  if (std::string open = any_open_request(); !open.empty()) {
    return open;
  }
  if (std::string held = release_service_safe_points(); !held.empty()) {
    return held;
  }
  if (side_.ranges.transaction_options().retention != Duration() || has_raised_safe_point_) {
    return leftovers();
  }
  // Run a backup: it reads every key, and so resolves the expired locks of crashed clients, which would otherwise stay.
  if (!has_backup()) {
    continue_backup();
    return "a backup";
  }
  has_raised_safe_point_ = true;
  begin<ClientGc>(Instant::max(), true);
  return "the last safe point";
}

std::string TransactionClients::release_service_safe_points() {
  const Server* const server = side_.cluster.any_server(side_.random);
  if (server == nullptr) {
    return "no server runs";
  }
  for (const ServiceSafePoint& service_safe_point : transactions_of(*server).state().service_safe_points) {
    if (ClientBackup::is_lasting(service_safe_point.name)) {
      side_.checker.on_release(service_safe_point.name);
      side_.channel.set_service_safe_point(service_safe_point.name, service_safe_point.at, Duration(),
                                           [](std::optional<Timestamp>) {});
      return "the hold " + service_safe_point.name;
    }
  }
  return {};
}

std::string TransactionClients::leftovers() const {
  for (const Server* server : side_.cluster.servers(&Server::is_running)) {
    for (const RangeId range : key_space_of(*server, KeySpaceKind::transactional).local_ranges()) {
      const RangeStateMachine& state_machine = *state_machine_of(*server, range);
      if (const std::string key =
              state_machine.state().is_uninitialized() ? "" : key_with_leftovers(state_machine, side_.checker);
          !key.empty()) {
        return "a lock or an old record is left: " + key + " in " + text_of(server->id()) + " " + text_of(range);
      }
    }
  }
  return {};
}

}  // namespace quorate::ranges::simulated
