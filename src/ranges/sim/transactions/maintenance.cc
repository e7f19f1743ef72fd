#include "ranges/sim/transactions/maintenance.h"

#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/sim/transactions/lock_resolver.h"

namespace quorate::ranges::simulated {

// ---- backups --------------------------------------------------------------------------------------------

ClientBackup::ClientBackup(ClientContext& side, Instant end, ClientFaults faults)
    : Session(side, end, faults),
      name_((faults == ClientFaults::stalls_and_crashes ? "brief" : "lasting") + std::to_string(++side.numbers)) {
  timestamp([=, this](Timestamp ts) {
    // With faults, back up at a slightly older timestamp, which the transaction safe point may pass at any moment.
    ts_ = faults == ClientFaults::none ? ts : before(ts, 60);
    set_service_safe_point();
  });
}

void ClientBackup::set_service_safe_point() {
  const Duration ttl = is_lasting(name_) ? std::chrono::hours(1) : tenths(5, 50);
  side().channel.set_service_safe_point(name_, ts_, ttl, [this](std::optional<Timestamp> granted) {
    if (!granted) {
      back_off([this] { set_service_safe_point(); });
    } else if (has_ended() || *granted != ts_) {
      end();
    } else {
      side().cluster.check(is_lasting(name_) ? side().checker.on_service_safe_point(name_, ts_) : "");
      read_page({});
    }
  });
}

void ClientBackup::read_page(const std::string& from) {
  const mvcc::Scan scan{.from = Buffer::copy_of(from), .snapshot = {ts_}, .limit = UINT32_MAX, .is_paged = true};
  const auto on_page = [=, this](const Descriptor& range, const mvcc::Reply& reply) {
    std::vector<mvcc::Lock> locks;
    for (const mvcc::KeyError& error : reply.errors) {
      if (!std::holds_alternative<mvcc::Locked>(error)) {
        end();  // give up: the backup's service safe point has expired
        return;
      }
      locks.push_back(std::get<mvcc::Locked>(error).lock);
    }
    if (!locks.empty()) {
      side().channel.resolve(std::move(locks), [=, this] { back_off([=, this] { read_page(from); }); });
    } else if (!reply.next.empty() || !range.end.empty()) {
      const std::string next = reply.next.empty() ? mvcc::decode_bound(range.end) : std::string(reply.next.view());
      enter(Stage::backup, [=, this] { read_page(next); });
    } else {
      is_complete_ = true;
      side().cluster.trace({"sim.backup"});
      release();
    }
  };
  send_to(mvcc::encode_bound(from), scan, true, on_page);
}

void ClientBackup::release() {
  side().checker.on_release(name_);
  side().channel.set_service_safe_point(name_, ts_, Duration(), [this](std::optional<Timestamp> response) {
    response ? end() : back_off([this] { release(); });
  });
}

// ---- the safe point -------------------------------------------------------------------------------------

ClientGc::ClientGc(ClientContext& side, Instant end, bool is_last)
    : Session(side, end, is_last ? ClientFaults::none : ClientFaults::stalls_and_crashes) {
  timestamp([=, this](Timestamp ts) {
    if (!is_last && chance(1, 8)) {
      request_future_safe_point(ts);
    }
    safe_point_ = is_last ? ts : before(ts, 40);
    if (is_last || chance(1, 2)) {
      raise();
    } else if (chance(1, 2)) {
      resolve_from({});
    } else {
      raise_txn_safe_point();
    }
  });
}

void ClientGc::raise_txn_safe_point() {
  side().channel.raise_txn_safe_point(safe_point_, [this](std::optional<Timestamp> reached) {
    if (!reached) {
      back_off([this] { raise_txn_safe_point(); });
      return;
    }
    safe_point_ = std::min(safe_point_, *reached);
    resolve_from({});
  });
}

void ClientGc::resolve_from(const std::string& from) {
  const mvcc::ScanLocks scan{.from = Buffer::copy_of(from), .max_ts = safe_point_, .limit = 2};
  send_to(mvcc::encode_bound(from), scan, false, [=, this](const Descriptor& range, const mvcc::Reply& reply) {
    if (!reply.locks.empty()) {
      resolve_lock(*this, {.lock = reply.locks.front(), .is_forced = true}, [=, this] { resolve_from(from); });
    } else {
      range.end.empty() ? raise() : resolve_from(mvcc::decode_bound(range.end));
    }
  });
}

void ClientGc::request_future_safe_point(Timestamp now) {
  constexpr std::uint64_t kDayMs = 24 * 3600 * 1000;
  side().channel.raise_safe_point(now + mvcc::timestamp_at(kDayMs), [this](std::optional<Timestamp> response) {
    side().cluster.check(response ? "TX-5: a safe point in the future is accepted" : "");
  });
}

void ClientGc::raise() {
  side().channel.raise_safe_point(
      safe_point_, [this](std::optional<Timestamp> response) { response ? end() : back_off([this] { raise(); }); });
}

}  // namespace quorate::ranges::simulated
