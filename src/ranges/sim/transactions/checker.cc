#include "ranges/sim/transactions/checker.h"

#include <algorithm>
#include <iterator>
#include <ranges>

#include "ranges/sim/transaction_text.h"

namespace quorate::ranges::simulated {
namespace {

std::string outcome_text(Timestamp commit_ts) {
  return commit_ts == 0 ? "rolled back" : "committed at " + time_text(commit_ts);
}

}  // namespace

std::string TransactionChecker::on_timestamps(const Before& before, Timestamp first, Timestamp last) {
  if (first <= before.floor) {
    return "TX-1: the timestamp " + time_text(first) + " is handed out after the cluster had reached " +
           time_text(before.floor + 1);
  }
  if (const auto other = batches_.lower_bound(first); other != batches_.end() && other->second <= last) {
    return "TX-1: the timestamp " + time_text(std::max(first, other->second)) + " is handed out twice";
  }
  batches_[last] = first;
  now_.floor = std::max(now_.floor, last);
  return {};
}

// ---- reads ----------------------------------------------------------------------------------------------

const TransactionChecker::Version& TransactionChecker::Key::at(Timestamp ts) const {
  return *std::prev(std::ranges::upper_bound(versions, ts, {}, &Version::commit_ts));
}

bool TransactionChecker::exists(const std::string& key) const {
  return keys_.contains(key) && keys_.at(key).versions.back().value;
}

std::string TransactionChecker::on_read(const Before& before, const mvcc::Snapshot& snapshot, const Seen& seen) {
  Key& key = keys_[seen.key];
  if (key.destroyed_at > before.commits) {
    return {};  // the read may have seen the destroyed versions
  }
  const auto fits = [&](const Version& version) {
    return seen.exists == version.value.has_value() && (!seen.value || seen.value == version.value);
  };
  const Version& right = key.at(snapshot.ts);
  if (snapshot.ts != mvcc::kLatest) {
    key.last_read_ts = std::max(key.last_read_ts, snapshot.ts);
    if (fits(right)) {
      return {};
    }
  } else {
    // A read of the latest version may return any version that was current at some time since the request arrived. It
    // may also miss the commit of a transaction in `snapshot.resolved`, because that transaction was still running
    // after the client began the read.
    for (const Version& version : std::views::reverse(key.versions)) {
      if (fits(version)) {
        return {};
      }
      if (version.number <= before.commits && std::ranges::count(snapshot.resolved, version.start_ts) == 0) {
        break;
      }
    }
  }
  return (key.destroyed_at == 0 ? "TX-2: a read of " : "TX-7: a read of ") + seen.key + " at " +
         time_text(snapshot.ts) + " finds " + (seen.exists ? seen.value.value_or("a value") : "nothing") +
         ", but the key has " + right.value.value_or("no value") + " since " + time_text(right.commit_ts);
}

// ---- writes ---------------------------------------------------------------------------------------------

void TransactionChecker::on_prepared(Timestamp start_ts, std::vector<Write> writes, Timestamp min_commit_ts) {
  Transaction& transaction = transactions_[start_ts];
  transaction.writes = std::move(writes);
  transaction.min_commit_ts = min_commit_ts;
}

bool TransactionChecker::is_committed(Timestamp start_ts) const {
  return transactions_.contains(start_ts) && transactions_.at(start_ts).outcome.value_or(0) != 0;
}

Timestamp TransactionChecker::on_async_locks(Timestamp start_ts, std::span<const ByteView> keys,
                                             Timestamp min_commit_ts) {
  Transaction& transaction = transactions_[start_ts];
  for (const ByteView key : keys) {
    transaction.async_locks.emplace(key, min_commit_ts);
  }
  return transaction.async_locks.size() < transaction.writes.size()
             ? 0
             : std::ranges::max(std::views::values(transaction.async_locks));
}

std::string TransactionChecker::on_commit(Timestamp start_ts, Timestamp commit_ts) {
  Transaction& transaction = transactions_[start_ts];
  if (transaction.outcome) {
    return on_outcome({start_ts, commit_ts});
  }
  const auto commits = [&] { return "the transaction " + time_text(start_ts) + " commits at " + time_text(commit_ts); };
  if (transaction.writes.empty()) {
    return "TX-4: " + commits() + ", but its client has not asked for that";
  }
  if (commit_ts <= start_ts || commit_ts < transaction.min_commit_ts) {
    return "TX-1: " + commits() + ", before its start or the least timestamp that its client allows";
  }
  transaction.outcome = commit_ts;
  ++now_.commits;
  now_.floor = std::max(now_.floor, commit_ts - 1);
  for (const Write& write : transaction.writes) {
    if (const std::string wrong = take(write, start_ts, commit_ts); !wrong.empty()) {
      return wrong + ", but " + commits();
    }
  }
  return {};
}

std::string TransactionChecker::take(const Write& write, Timestamp start_ts, Timestamp commit_ts) {
  using Kind = mvcc::Mutation::Kind;
  Key& key = keys_[write.key];
  if ((write.kind == Kind::insert || write.kind == Kind::check_absent) && key.at(write.read_ts).value) {
    return "TX-3: " + write.key + " must be absent, and exists";
  }
  if (write.kind == Kind::check_absent) {
    return {};
  }
  if (write.assertion != mvcc::Assertion::none && exists(write.key) != (write.assertion == mvcc::Assertion::exists)) {
    return "TX-3: the assertion about " + write.key + " is false";
  }
  if (key.last_commit_ts > write.read_ts || commit_ts <= write.read_ts) {
    return "TX-3: " + write.key + " was read at " + time_text(write.read_ts) + " and committed by another one at " +
           time_text(key.last_commit_ts);
  }
  key.last_commit_ts = commit_ts;
  if (write.kind == Kind::lock) {
    return {};
  }
  if (key.last_read_ts >= commit_ts) {
    return "TX-2: " + write.key + " was read at " + time_text(key.last_read_ts);
  }
  key.versions.push_back(
      {start_ts, commit_ts, now_.commits, write.kind == Kind::erase ? std::nullopt : std::optional(write.value)});
  return {};
}

std::string TransactionChecker::on_outcome(mvcc::Outcome outcome) {
  Transaction& transaction = transactions_[outcome.start_ts];
  if (transaction.is_destroyed) {
    return {};
  }
  std::optional<Timestamp>& known = transaction.outcome;
  if (known.value_or(0) != outcome.commit_ts) {
    return "TX-4: the transaction " + time_text(outcome.start_ts) + " is " + outcome_text(outcome.commit_ts) +
           (known ? ", but it was " + outcome_text(*known) : ", but no replica has executed that");
  }
  known = outcome.commit_ts;
  return {};
}

std::string TransactionChecker::on_assertion_failed(const std::string& key, mvcc::Assertion assertion) const {
  return exists(key) == (assertion == mvcc::Assertion::exists) ? "TX-3: a true assertion about " + key + " fails" : "";
}

void TransactionChecker::on_destroyed(ByteView from, ByteView to) {
  const auto is_inside = [&](const std::string& key) { return key >= from && (to.empty() || key < to); };
  ++now_.commits;
  for (auto& [name, key] : keys_) {
    if (is_inside(name)) {
      key = {.last_read_ts = key.last_read_ts, .destroyed_at = now_.commits};
    }
  }
  for (auto& [start_ts, transaction] : transactions_) {
    if (std::ranges::any_of(transaction.writes, is_inside, &Write::key)) {
      transaction.outcome.reset();
      transaction.is_destroyed = true;
    }
  }
}

// ---- locks ----------------------------------------------------------------------------------------------

std::string TransactionChecker::on_lock(const Before& before, Timestamp start_ts) {
  return start_ts >= before.safe_point ? ""
                                       : "TX-5: the transaction " + time_text(start_ts) +
                                             " has a lock below the safe point " + time_text(before.safe_point);
}

std::string TransactionChecker::on_deadlock(Timestamp start_ts, std::span<const mvcc::Wait> cycle) const {
  const auto is_wanted = [&](const mvcc::Wait& wait) {
    const std::string key(wait.key.view());
    return wait.start_ts != wait.holder_ts && wanted_.contains({wait.start_ts, key}) &&
           wanted_.contains({wait.holder_ts, key});
  };
  Timestamp waiting = start_ts;
  for (std::size_t steps = 0; steps < cycle.size(); ++steps) {
    const auto wait = std::ranges::find(cycle, waiting, &mvcc::Wait::start_ts);
    if (wait == cycle.end() || !is_wanted(*wait)) {
      break;
    }
    if (waiting = wait->holder_ts; waiting == start_ts) {
      return {};
    }
  }
  return "TX-6: the transaction " + time_text(start_ts) + " is told of a deadlock, but its waits end at " +
         time_text(waiting);
}

// ---- the safe point -------------------------------------------------------------------------------------

std::string TransactionChecker::on_safe_point(Timestamp safe_point) {
  if (safe_point > now_.safe_point) {
    now_.safe_point = safe_point;
    now_.floor = std::max(now_.floor, safe_point - 1);
  }
  for (const auto& [name, at] : service_safe_points_) {
    if (at < now_.safe_point) {
      return "TX-5: the safe point " + time_text(now_.safe_point) + " has passed the hold " + name + " at " +
             time_text(at);
    }
  }
  return {};
}

std::string TransactionChecker::on_read_refused(Timestamp ts) const {
  return ts < now_.safe_point
             ? ""
             : "TX-5: a read at " + time_text(ts) + " is refused, but the safe point is " + time_text(now_.safe_point);
}

std::string TransactionChecker::on_service_safe_point(const std::string& name, Timestamp at) {
  service_safe_points_[name] = at;
  return on_safe_point(0);
}

}  // namespace quorate::ranges::simulated
