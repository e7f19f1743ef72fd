#include "ranges/sim/transactions/lock_resolver.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/mvcc/lock_expiry.h"

namespace quorate::ranges::simulated {
namespace {

class ClientLockResolver {
 public:
  ClientLockResolver(Session& session, const LockConflict& conflict, const Action& again)
      : session_(session), conflict_(conflict), again_(again) {}

  void check_primary(bool rolls_back_if_missing, bool forces_sync_commit = false) const {
    const Timestamp now = conflict_.is_forced ? mvcc::kLatest : session_.side().checker.latest();
    mvcc::Operation question = mvcc::CheckTxnStatus{.primary = lock().primary,
                                                    .start_ts = lock().start_ts,
                                                    .caller_start_ts = conflict_.caller_ts,
                                                    .current_ts = now,
                                                    .rolls_back_if_missing = rolls_back_if_missing,
                                                    .is_for_pessimistic_lock = is_pessimistic(),
                                                    .verifies_primary = true,
                                                    .forces_sync_commit = forces_sync_commit,
                                                    .resolves_async_commit = session_.chance(1, 3)};
    if (!is_pessimistic() && has_expired() && session_.chance(1, 8)) {  // as older clients do
      question = mvcc::Cleanup{lock().primary, lock().start_ts, conflict_.is_forced ? 0 : now};
    }
    session_.send_to(mvcc::encode_key(lock().primary.view()), question, false,
                     [*this](const Descriptor&, const mvcc::Reply& reply) { on_status(reply); });
  }

 private:
  [[nodiscard]] const mvcc::Lock& lock() const { return conflict_.lock; }
  [[nodiscard]] bool is_pessimistic() const { return lock().kind == mvcc::Lock::Kind::pessimistic; }
  [[nodiscard]] bool has_expired() const { return has_expired(lock()); }
  [[nodiscard]] bool has_expired(const mvcc::Lock& one) const {
    return mvcc::is_expired(one, session_.side().checker.latest());
  }

  void on_status(const mvcc::Reply& reply) const {
    const mvcc::KeyError* const error = reply.errors.empty() ? nullptr : &reply.errors.front();
    const bool is_alive = error != nullptr || reply.ttl_ms != 0;
    mvcc::Snapshot* const snapshot = conflict_.snapshot;
    if (std::get_if<mvcc::TxnNotFound>(error) != nullptr && has_expired()) {
      check_primary(true);
    } else if (!reply.locks.empty() && reply.locks.front().is_async_commit &&
               (conflict_.is_forced || has_expired(reply.locks.front()))) {
      check_secondaries(reply.locks.front());
    } else if (is_pessimistic() && (!is_alive || std::get_if<mvcc::PrimaryMismatch>(error) != nullptr)) {
      send(mvcc::PessimisticRollback{keys(), lock().start_ts, lock().for_update_ts}, again_);
    } else if (snapshot != nullptr && reply.action == mvcc::Action::min_commit_ts_pushed) {
      snapshot->resolved.push_back(lock().start_ts);
      again_();
    } else if (is_alive) {
      session_.back_off([*this] { session_.timestamp([*this](Timestamp) { again_(); }); });
    } else if (const mvcc::ResolveLock resolve{keys(), {{lock().start_ts, reply.commit_ts}}}; snapshot == nullptr) {
      session_.chance(1, 4) ? resolve_everywhere(resolve) : send(resolve, again_);
    } else {
      const bool is_visible = reply.commit_ts != 0 && reply.commit_ts <= snapshot->ts;
      (is_visible ? snapshot->committed : snapshot->resolved).push_back(lock().start_ts);
      send(resolve, [] {});
      again_();
    }
  }

  /// Finds the outcome of the async commit whose primary lock is `primary`, and resolves all its keys.
  void check_secondaries(const mvcc::Lock& primary) const {
    struct Found {
      Timestamp min_commit_ts = 0;
      bool is_decided = false;
    };
    const auto found = std::make_shared<Found>(Found{primary.min_commit_ts});
    Keys secondaries;
    for (const Buffer& key : primary.secondaries) {
      secondaries.emplace_back(key.view());
    }
    const auto resolve = [*this, secondaries](Timestamp commit_ts) {
      session_.side().cluster.trace({commit_ts == 0 ? "sim.async_commit_rolled_back" : "sim.async_commit_recovered"});
      Keys keys = secondaries;
      keys.emplace_back(lock().primary.view());
      const auto make = [outcome = mvcc::Outcome{lock().start_ts, commit_ts}](const Keys& batch) {
        return mvcc::ResolveLock{buffers_of(batch), {outcome}};
      };
      session_.enter(Session::Stage::resolve, [=, *this] { session_.send(keys, {.make = make, .then = again_}); });
    };
    const auto on_reply = [=, *this](const Keys&, const mvcc::Reply& reply, const Session::Batches::Next& next) {
      if (!reply.locks.empty() && std::ranges::all_of(reply.locks, &mvcc::Lock::is_async_commit)) {
        found->min_commit_ts =
            std::max(found->min_commit_ts, std::ranges::max(reply.locks, {}, &mvcc::Lock::min_commit_ts).min_commit_ts);
        next.done();
      } else if (!std::exchange(found->is_decided, true)) {
        if (!reply.errors.empty()) {
          again_();
        } else if (reply.locks.empty()) {
          resolve(reply.commit_ts);
        } else {
          check_primary(true, true);
        }
      }
    };
    const auto make = [start_ts = primary.start_ts](const Keys& batch) {
      return mvcc::CheckSecondaryLocks{buffers_of(batch), start_ts};
    };
    session_.enter(Session::Stage::resolve, [=, *this] {
      session_.send(secondaries, {make, on_reply, [=] { resolve(found->min_commit_ts); }});
    });
  }

  /// The keys to resolve: the locked key, or sometimes an empty list, which means the whole range.
  [[nodiscard]] std::vector<Buffer> keys() const {
    return session_.chance(1, 3) ? std::vector<Buffer>() : std::vector{lock().key};
  }

  /// Sends the ResolveLock for every key that the run's transactions use, including keys that other transactions have
  /// locked.
  void resolve_everywhere(const mvcc::ResolveLock& resolve) const {
    const auto make = [resolve](const Keys& batch) { return mvcc::ResolveLock{buffers_of(batch), resolve.outcomes}; };
    session_.send(transaction_keys(), {.make = make, .then = again_});
  }

  void send(const mvcc::Operation& operation, const Action& then) const {
    session_.send_to(mvcc::encode_key(lock().key.view()), operation, false,
                     [then](const Descriptor&, const mvcc::Reply&) { then(); });
  }

  Session& session_;
  const LockConflict conflict_;
  const Action again_;
};

}  // namespace

const mvcc::Lock* lock_in(const mvcc::Reply& reply) {
  const auto* locked = reply.errors.empty() ? nullptr : std::get_if<mvcc::Locked>(&reply.errors.front());
  return locked == nullptr ? nullptr : &locked->lock;
}

void resolve_lock(Session& session, const LockConflict& conflict, const Action& again) {
  session.enter(Session::Stage::resolve, [resolver = ClientLockResolver(session, conflict, again), conflict] {
    resolver.check_primary(conflict.is_forced);
  });
}

}  // namespace quorate::ranges::simulated
