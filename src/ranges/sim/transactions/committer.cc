#include "ranges/sim/transactions/committer.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <variant>

#include "ranges/sim/transactions/lock_resolver.h"

namespace quorate::ranges::simulated {

Committer::Committer(Session& session, Prepared prepared) : session_(session), whole_(std::move(prepared.prewrite)) {
  TransactionChecker& checker = session.side().checker;
  for (const Write& write : prepared.writes) {
    keys_.push_back(write.key);
    if (write.kind != mvcc::Mutation::Kind::check_absent) {
      locked_keys_.push_back(write.key);
      checker.on_lock_wanted(whole_.start_ts, write.key);
    }
  }
  checker.on_prepared(whole_.start_ts, std::move(prepared.writes), whole_.min_commit_ts);
}

// ---- the first phase ------------------------------------------------------------------------------------

void Committer::begin() {
  session_.enter(Session::Stage::prewrite, [this] {
    session_.send(keys_, {std::bind_front(&Committer::prewrite_of, this),
                          std::bind_front(&Committer::on_prewritten, this), [this] { on_all_prewritten(); }});
  });
}

mvcc::Operation Committer::prewrite_of(const Keys& batch) {
  if (batch.size() < keys_.size()) {
    whole_.commit_ts = 0;
  }
  has_tried_one_phase_ = has_tried_one_phase_ || whole_.commit_ts != 0;
  mvcc::Prewrite part = whole_;
  std::erase_if(part.mutations,
                [&](const mvcc::Mutation& one) { return std::ranges::count(batch, one.key.view()) == 0; });
  if (part.async_commit_ts != 0 && batch.front() == keys_.front()) {
    part.secondaries = buffers_of({locked_keys_.begin() + 1, locked_keys_.end()});
  }
  return part;
}

void Committer::on_prewritten(const Keys& batch, const mvcc::Reply& reply, const Next& next) {
  Cluster& cluster = session_.side().cluster;
  if (!is_open_) {
    return;
  }
  if (reply.errors.empty() && whole_.commit_ts != 0 && reply.commit_ts != 0) {
    on_committed();
    session_.end();
    return;
  }
  if (reply.errors.empty()) {
    if (whole_.commit_ts != 0 || reply.commit_ts != 0) {
      cluster.trace({reply.commit_ts == 0 ? "sim.one_phase_fallback" : "sim.commit_repeated"});
    }
    if (whole_.async_commit_ts != 0 && reply.min_commit_ts == 0) {
      cluster.trace({"sim.async_commit_fallback"});
      whole_.async_commit_ts = 0;
    }
    async_commit_ts_ = std::max(async_commit_ts_, reply.min_commit_ts);
    whole_.commit_ts = 0;
    next.done();
    return;
  }
  // An optimistic transaction does not resolve the lock of a younger one, because it would get a write conflict anyway.
  if (const mvcc::Lock* lock = lock_in(reply);
      lock && (whole_.for_update_ts != 0 || lock->start_ts < whole_.start_ts)) {
    resolve_lock(session_, {*lock, whole_.start_ts}, next.again);
    return;
  }
  const bool is_conflict = std::holds_alternative<mvcc::WriteConflict>(reply.errors.front());
  if (is_conflict) {
    cluster.trace({"sim.write_conflict"});
  }
  // Real clients report a write conflict or an existing key to the application as a definite failure, even if an
  // earlier attempt got no response.
  const bool is_final = is_conflict || std::holds_alternative<mvcc::AlreadyExists>(reply.errors.front());
  const bool is_ruled_out = is_final && (batch.size() == keys_.size() || !has_tried_one_phase_);
  give_up(!(has_tried_one_phase_ || has_tried_async_commit_) || !session_.is_in_doubt() || is_ruled_out);
}

void Committer::on_all_prewritten() {
  if (whole_.async_commit_ts == 0) {
    session_.timestamp(std::bind_front(&Committer::commit_primary, this));
    return;
  }
  on_committed();
  session_.side().cluster.check(session_.side().checker.on_outcome({whole_.start_ts, async_commit_ts_}));
  commit_secondaries({}, async_commit_ts_);
}

// ---- the second phase -----------------------------------------------------------------------------------

void Committer::commit_primary(Timestamp commit_ts) {
  const auto make = [=, this](const Keys& batch) {
    return mvcc::Commit{buffers_of(batch), whole_.start_ts, commit_ts};
  };
  const auto on_reply = [=, this](const Keys& batch, const mvcc::Reply& reply, const Next&) {
    if (reply.errors.empty()) {
      on_committed();
      commit_secondaries(batch, commit_ts);
    } else if (std::holds_alternative<mvcc::CommitTsExpired>(reply.errors.front())) {
      session_.side().cluster.trace({"sim.commit_pushed"});
      session_.timestamp(std::bind_front(&Committer::commit_primary, this));
    } else {
      give_up(!std::holds_alternative<mvcc::BelowSafePoint>(reply.errors.front()));
    }
  };
  session_.enter(Session::Stage::commit, [=, this] {
    session_.send(locked_keys_, {.make = make, .on_reply = on_reply, .is_only_first = true});
  });
}

void Committer::commit_secondaries(const Keys& committed, Timestamp commit_ts) {
  std::erase_if(locked_keys_, [&](const std::string& key) { return std::ranges::count(committed, key) != 0; });
  if (locked_keys_.empty()) {
    session_.end();
    return;
  }
  const auto make = [=, this](const Keys& batch) {
    return mvcc::Commit{buffers_of(batch), whole_.start_ts, commit_ts};
  };
  session_.enter(Session::Stage::secondaries,
                 [=, this] { session_.send(locked_keys_, {.make = make, .then = [this] { session_.end(); }}); });
}

void Committer::on_committed() {
  is_open_ = false;
  if (whole_.for_update_ts != 0) {
    session_.side().cluster.trace({"sim.pessimistic_commit"});
  }
}

void Committer::give_up(bool is_certain) {
  is_open_ = false;
  if (!is_certain) {
    session_.end();
    return;
  }
  session_.side().cluster.check(session_.side().checker.on_outcome({whole_.start_ts, 0}));
  const auto make = [this](const Keys& batch) { return mvcc::Rollback{buffers_of(batch), whole_.start_ts}; };
  // After a failed one-phase commit, client-go writes no rollback records.
  const bool has_no_locks = whole_.commit_ts != 0 && whole_.for_update_ts == 0;
  session_.enter(Session::Stage::rollback, [=, this] {
    session_.send(has_no_locks ? Keys() : locked_keys_, {.make = make, .then = [this] { session_.end(); }});
  });
}

}  // namespace quorate::ranges::simulated
