#include "ranges/mvcc/reply.h"

#include <string>
#include <variant>

#include "base/match.h"

namespace quorate::ranges::mvcc {
namespace {

std::string transaction_named(Timestamp start_ts) { return "transaction " + std::to_string(start_ts); }

std::string text_of_conflict(const WriteConflict& error) {
  if (error.reason == WriteConflict::Reason::self_rolled_back) {
    return transaction_named(error.start_ts) + " is rolled back";
  }
  return "write conflict: " + transaction_named(error.start_ts) + " needs a key that " +
         transaction_named(error.conflict_start_ts) + " has committed at " + std::to_string(error.conflict_commit_ts);
}

std::size_t bytes_of_lock(const Lock& lock) {
  std::size_t bytes = sizeof(Lock) + lock.key.size() + lock.primary.size();
  for (const Buffer& key : lock.secondaries) {
    bytes += key.size();
  }
  return bytes;
}

}  // namespace

std::string text_of(const KeyError& error) {
  using std::to_string;
  const Match text{
      [](const Locked& one) { return "a key is locked by " + transaction_named(one.lock.start_ts); },
      [](const WriteConflict& one) { return text_of_conflict(one); },
      [](const AlreadyExists&) { return std::string("a key exists already"); },
      [](const AssertionFailed& one) {
        return transaction_named(one.start_ts) + " has asserted that a key " +
               (one.assertion == Assertion::exists ? "exists" : "does not exist") + ", which is wrong";
      },
      [](const CommitTsExpired& one) {
        return transaction_named(one.start_ts) + " cannot commit at " + to_string(one.attempted_commit_ts) +
               ", only from " + to_string(one.min_commit_ts) + " on";
      },
      [](const TxnNotFound& one) { return "the primary key has no lock of " + transaction_named(one.start_ts); },
      [](const LockNotFound& one) {
        return transaction_named(one.start_ts) + " is rolled back, or has not prewritten a key that it commits";
      },
      [](const PessimisticLockNotFound& one) {
        return "pessimistic lock not found: " + transaction_named(one.start_ts) + " has lost it";
      },
      [](const AlreadyCommitted& one) {
        return transaction_named(one.start_ts) + " is committed already, at " + to_string(one.commit_ts);
      },
      [](const PrimaryMismatch& one) { return transaction_named(one.lock.start_ts) + " has another primary key"; },
      [](const BelowSafePoint& one) {
        return "timestamp " + to_string(one.ts) + " is below the safe point " + to_string(one.safe_point) +
               ", up to which old versions are removed";
      },
      [](const Deadlock& one) { return "deadlock with " + transaction_named(one.lock.start_ts); }};
  return std::visit(text, error);
}

std::size_t Reply::size_bytes() const {
  std::size_t bytes = 0;
  for (const Row& row : rows) {
    bytes += row.key.size() + row.value.size();
  }
  for (const Lock& lock : locks) {
    bytes += bytes_of_lock(lock);
  }
  for (const KeyError& error : errors) {
    const auto* locked = std::get_if<Locked>(&error);
    bytes += locked != nullptr ? bytes_of_lock(locked->lock) : sizeof(KeyError);
  }
  return bytes;
}

}  // namespace quorate::ranges::mvcc
