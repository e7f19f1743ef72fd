#include "ranges/sim/transactions/transaction.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <variant>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/mvcc/records.h"
#include "ranges/sim/transactions/lock_resolver.h"

namespace quorate::ranges::simulated {
namespace {

constexpr std::uint64_t kMaxFailedStatements = 4;
constexpr int kPollsForAChange = 20;

}  // namespace

ClientTransaction::ClientTransaction(ClientContext& side, Instant end, const TransactionMix& mix)
    : Session(side, end, ClientFaults::stalls_and_crashes),
      mix_(mix),
      ttl_(tenths(1, 15)),
      reads_left_(side.random.between(0, 2)) {
  timestamp([this](Timestamp ts) {
    start_ts_ = ts;
    chance(1, 4) ? be_overtaken(draw_keys(1).front()) : read();
  });
}

/// Picks up to `max` keys, in random order to provoke deadlocks. Often they are neighbours, so one range has them all.
Keys ClientTransaction::draw_keys(std::uint64_t max) const {
  sim::Random& random = side().random;
  const std::uint64_t spread = chance(1, 2) ? 2 : mix_.keys.size();
  const std::uint64_t first = random.between(0, mix_.keys.size() - 1);
  Keys keys;
  for (std::uint64_t left = random.between(1, max); left > 0; --left) {
    const std::string& key =
        mix_.keys[static_cast<std::size_t>((first + random.between(0, spread)) % mix_.keys.size())];
    if (std::ranges::count(keys, key) == 0) {
      keys.push_back(key);
    }
  }
  return keys;
}

// ---- reads ----------------------------------------------------------------------------------------------

Timestamp ClientTransaction::draw_read_ts() const {
  const Timestamp safe_point = side().checker.now().safe_point;
  switch (side().random.between(0, 39)) {
    case 0:
      // A timestamp in the future.
      return start_ts_ + side().random.between(1, chance(1, 2) ? mvcc::timestamp_at(20) : start_ts_);
    case 1:
    case 2: return safe_point == 0 ? start_ts_ : safe_point;
    case 3:
    case 4: return safe_point == 0 ? start_ts_ : before(safe_point - 1, 20);
    case 5:
    case 6:
    case 7: return before(start_ts_, 50);
    default: return chance(1, 5) ? mvcc::kLatest : start_ts_;
  }
}

Timestamp ClientTransaction::choose_replica(Timestamp ts) {
  if (!chance(mix_.percent_follower_reads, 100)) {
    read_from(ReadFrom::leader);
  } else if (chance(1, 2)) {
    read_from(chance(1, 4) ? ReadFrom::applied_state : ReadFrom::any_replica);
  } else if (const auto [server, safe_ts] = side().channel.safe_timestamp(); safe_ts != 0) {
    read_from(ReadFrom::applied_state, server);
    return safe_ts;
  }
  return ts;
}

void ClientTransaction::read() {
  if (reads_left_-- == 0) {
    if (chance(1, 8)) {
      end();
    } else if (chance(mix_.percent_pessimistic, 100)) {
      statements_left_ = side().random.between(1, 3);
      lock_more();
    } else {
      after(chance(1, 3) ? tenths(0, 20) : Duration(), [this] { prepare(); });
    }
    return;
  }
  const Timestamp ts = choose_replica(draw_read_ts());
  SnapshotReader& reader = readers_.emplace_back(*this, ts);
  if (ts == mvcc::kLatest || chance(3, 5)) {
    reader.get(draw_keys(ts == mvcc::kLatest ? 1 : 4), [this] { read(); });
    return;
  }
  const Keys ends = draw_keys(4);
  const auto [first, last] = std::ranges::minmax(ends);
  reader.scan({.from = Buffer::copy_of(chance(1, 6) ? "" : first),
               .to = Buffer::copy_of(first == last || chance(1, 2) ? last + "#" : last),
               .limit = static_cast<std::uint32_t>(side().random.between(1, 8)),
               .is_backward = chance(1, 2),
               .keys_only = chance(1, 6)},
              [this] { read(); });
}

// ---- a commit after a change of the range ---------------------------------------------------------------

/// Reads `key` at a later timestamp, then commits this transaction once the key's range or leader has changed. This
/// tests that the new leader, which has not seen that read, still chooses a commit timestamp above it.
void ClientTransaction::be_overtaken(const std::string& key) {
  timestamp([=, this](Timestamp later) {
    read_from(chance(mix_.percent_follower_reads, 100) ? ReadFrom::any_replica : ReadFrom::leader);
    readers_.emplace_back(*this, later).get({key}, [=, this] {
      commit_after_change(key, home_of(key), kPollsForAChange);
    });
  });
}

ClientTransaction::Home ClientTransaction::home_of(const std::string& key) const {
  const Server* const server = side().cluster.any_server(side().random);
  const std::optional<RangeView> view =
      server == nullptr ? std::nullopt
                        : key_space_of(*server, KeySpaceKind::transactional).locate(mvcc::encode_key(key));
  return view ? Home(view->descriptor->id, view->leader) : Home();
}

void ClientTransaction::commit_after_change(const std::string& key, Home home, int polls_left) {
  if (const Home now = home_of(key); now != home && !now.second.is_none()) {
    Prepared prepared = prepare_keys({key});
    (chance(mix_.percent_async, 100) ? prepared.prewrite.async_commit_ts : prepared.prewrite.commit_ts) = 1;
    committer_.emplace(*this, std::move(prepared)).begin();
  } else if (polls_left == 0) {
    end();
  } else {
    after(tenths(0, 2), [=, this] { commit_after_change(key, home, polls_left - 1); });
  }
}

// ---- pessimistic locks ----------------------------------------------------------------------------------

std::uint64_t ClientTransaction::lock_ttl_ms() const {
  return mvcc::physical_ms_of(side().checker.latest()) - mvcc::physical_ms_of(start_ts_) +
         static_cast<std::uint64_t>(ttl_ / std::chrono::milliseconds(1));
}

void ClientTransaction::lock_more() {
  if (statements_left_ == 0) {
    prepare();
    return;
  }
  Keys keys = draw_keys(2);
  std::erase_if(keys, [this](const std::string& key) { return locks_.contains(key); });
  if (keys.empty()) {
    --statements_left_;
    lock_more();
    return;
  }
  timestamp([=, this](Timestamp ts) { enter(Stage::lock, [=, this] { lock(keys, ts); }); });
}

void ClientTransaction::lock(const Keys& keys, Timestamp for_update_ts) {
  if (std::exchange(for_update_ts_, for_update_ts) == 0) {
    beat();
  }
  // Until some lock is acquired, each statement makes its own first key the primary. So if the first statement fails,
  // this transaction may briefly have locks that name different primary keys.
  primary_ = locks_.empty() ? keys.front() : primary_;
  for (const std::string& key : keys) {
    wanted_.insert(key);
    side().checker.on_lock_wanted(start_ts_, key);
  }
  const bool inserts = chance(1, 10);
  const mvcc::PessimisticLock request{.primary = Buffer::copy_of(primary_),
                                      .start_ts = start_ts_,
                                      .for_update_ts = for_update_ts,
                                      .ttl_ms = lock_ttl_ms(),
                                      .min_commit_ts = for_update_ts + 1,
                                      .returns_values = chance(1, 2),
                                      .checks_existence = chance(1, 4)};
  const auto make = [=](const Keys& batch) {
    mvcc::PessimisticLock part = request;
    for (Buffer& key : buffers_of(batch)) {
      part.keys.push_back({std::move(key), inserts});
    }
    return part;
  };
  const auto on_reply = [=, this, failures = failed_statements_](const Keys& batch, const mvcc::Reply& reply,
                                                                 const Batches::Next& next) {
    if (failures != failed_statements_) {
      return;
    }
    if (const mvcc::Lock* const other = lock_in(reply)) {
      resolve_lock(*this, {*other}, next.again);
    } else if (!reply.errors.empty()) {
      on_lock_failed(keys, std::holds_alternative<mvcc::WriteConflict>(reply.errors.front()) ||
                               std::holds_alternative<mvcc::AlreadyExists>(reply.errors.front()));
    } else {
      on_locked(request, batch, reply);
      next.done();
    }
  };
  send(keys, {make, on_reply, [=, this] {
                for (const std::string& key : keys) {
                  locks_[key] = {for_update_ts, inserts};
                }
                --statements_left_;
                after(tenths(0, 1), [this] { lock_more(); });
              }});
}

/// Passes the rows that a pessimistic lock request returned to the checker, as reads at its for_update_ts.
void ClientTransaction::on_locked(const mvcc::PessimisticLock& request, const Keys& batch, const mvcc::Reply& reply) {
  for (std::size_t i = 0; i < batch.size() && (request.returns_values || request.checks_existence); ++i) {
    const mvcc::Row& row = reply.rows.at(i);
    const auto value =
        request.returns_values && row.exists ? std::optional(std::string(row.value.view())) : std::nullopt;
    side().cluster.check(side().checker.on_read({}, {request.for_update_ts}, {batch[i], row.exists, value}));
  }
}

void ClientTransaction::on_lock_failed(const Keys& keys, bool tries_again) {
  const auto unlock = [this, ts = for_update_ts_](const Keys& batch) {
    return mvcc::PessimisticRollback{buffers_of(batch), start_ts_, ts};
  };
  if (++failed_statements_ < kMaxFailedStatements && tries_again) {
    send(keys, {unlock});
    lock_more();
    return;
  }
  enter(Stage::rollback,
        [=, this] { send({wanted_.begin(), wanted_.end()}, {.make = unlock, .then = [this] { end(); }}); });
}

/// Sends periodic heartbeats for the primary lock, except while the client is stalled.
void ClientTransaction::beat() {
  after(ttl_ / 2 + tenths(2, 4), [this] {
    if (committer_ && !committer_->is_open()) {
      return;
    }
    if (!is_stalled()) {
      send({primary_}, {[this](const Keys& batch) {
             return mvcc::TxnHeartbeat{Buffer::copy_of(batch.front()), start_ts_, lock_ttl_ms()};
           }});
    }
    beat();
  });
}

// ---- the commit -----------------------------------------------------------------------------------------

void ClientTransaction::prepare() {
  Keys keys;
  if (locks_.empty() || chance(1, 4)) {
    keys = draw_keys(locks_.empty() ? 4 : 1);
  }
  std::erase_if(keys, [this](const std::string& key) { return wanted_.contains(key); });
  for (const auto& [key, lock] : locks_) {
    keys.insert(key == primary_ ? keys.begin() : keys.end(), key);
  }
  Prepared prepared = prepare_keys(keys);
  // Vary min_commit_ts as real clients do: the Rust client sends none, and client-go may derive it from a freshly
  // fetched timestamp.
  const Timestamp latest = side().checker.latest();
  mvcc::Prewrite& prewrite = prepared.prewrite;
  if (chance(1, 4)) {
    prewrite.min_commit_ts = 0;
  } else if (chance(1, 4)) {
    prewrite.min_commit_ts = latest + 1;
  } else {
    prewrite.min_commit_ts = std::max(start_ts_, for_update_ts_) + 1;
  }
  if (chance(1, 2)) {
    prewrite.commit_ts = 1;
    prewrite.max_commit_ts = chance(1, 6) ? latest + 1 : 0;
  }
  // A key that is only checked has no lock. If that check fails, a resolver may still commit the other keys.
  if (chance(mix_.percent_async, 100) &&
      std::ranges::count(prepared.writes, mvcc::Mutation::Kind::check_absent, &Write::kind) == 0) {
    prewrite.async_commit_ts = 1;
    if (chance(1, 4)) {
      prewrite.max_commit_ts = latest + 1;
    } else if (chance(1, 2)) {
      prewrite.max_commit_ts = latest + mvcc::timestamp_at(2000);
    } else {
      prewrite.max_commit_ts = 0;
    }
  }
  if (for_update_ts_ == 0 && chance(1, 4)) {
    beat();
  }
  committer_.emplace(*this, std::move(prepared)).begin();
}

Prepared ClientTransaction::prepare_keys(const Keys& keys) {
  primary_ = keys.front();
  Prepared prepared{{.primary = Buffer::copy_of(primary_),
                     .start_ts = start_ts_,
                     .ttl_ms = lock_ttl_ms(),
                     .txn_size = keys.size(),
                     .for_update_ts = for_update_ts_}};
  for (const std::string& key : keys) {
    add_write(prepared, key);
  }
  return prepared;
}

void ClientTransaction::add_write(Prepared& prepared, const std::string& key) const {
  using Kind = mvcc::Mutation::Kind;
  using Check = mvcc::Mutation::Check;
  const auto lock = locks_.find(key);
  const bool is_locked = lock != locks_.end();
  const bool is_insert = is_locked ? lock->second.is_absent : for_update_ts_ == 0 && chance(1, 12);
  Kind kind = Kind::put;
  if (is_insert) {
    kind = Kind::insert;
  } else if (for_update_ts_ == 0 && key != primary_ && chance(1, 20)) {
    kind = Kind::check_absent;
  } else if (chance(1, 10)) {
    kind = Kind::lock;
  } else if (chance(mix_.percent_erasing, 100)) {
    kind = Kind::erase;
  }
  Check check = Check::unlocked;
  if (is_locked) {
    check = Check::locked;
  } else if (for_update_ts_ != 0 && chance(1, 2)) {
    check = Check::since_start;
  }
  Timestamp read_ts = start_ts_;
  if (is_locked) {
    read_ts = lock->second.for_update_ts;
  } else if (check == Check::unlocked) {
    read_ts = std::max(start_ts_, for_update_ts_);
  }
  std::string value;
  if (kind == Kind::put || kind == Kind::insert) {
    value = "v" + std::to_string(++side().numbers);
    value.append(static_cast<std::size_t>(chance(1, 60) ? mvcc::kMaxInlineBytes : side().random.between(0, 24)), '.');
  }
  mvcc::Assertion assertion = mvcc::Assertion::none;
  if (kind != Kind::check_absent && chance(1, 15)) {
    const bool is_wrong = chance(1, 4);
    assertion = side().checker.exists(key) != is_wrong ? mvcc::Assertion::exists : mvcc::Assertion::does_not_exist;
  }
  prepared.prewrite.mutations.push_back({.kind = kind,
                                         .key = Buffer::copy_of(key),
                                         .value = Buffer::copy_of(value),
                                         .assertion = assertion,
                                         .check = check});
  prepared.writes.push_back({kind, key, std::move(value), read_ts, assertion});
}

}  // namespace quorate::ranges::simulated
