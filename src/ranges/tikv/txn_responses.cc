#include "ranges/tikv/txn_responses.h"

#include <cstddef>
#include <cstdint>
#include <variant>

#include "base/assert.h"
#include "codec/field_writer.h"
#include "ranges/tikv/kv_fields.h"
#include "ranges/tikv/pair_writer.h"
#include "ranges/tikv/regions.h"

namespace quorate::ranges::tikv {
namespace {

using codec::FieldWriter;

/// kvrpcpb.LockInfo.
std::string encode_lock(const mvcc::Lock& lock) {
  using Field = kvrpcpb::LockInfo;
  constexpr std::uint64_t kPessimisticOp = 5;  // in kvrpcpb.Op; the other lock kinds already equal their Op values
  const bool is_pessimistic = lock.kind == mvcc::Lock::Kind::pessimistic;
  FieldWriter info;
  info.bytes(Field::kPrimaryLock, lock.primary.view())
      .number(Field::kLockVersion, lock.start_ts)
      .bytes(Field::kKey, lock.key.view())
      .number(Field::kLockTtl, lock.ttl_ms);
  info.number(Field::kTxnSize, lock.txn_size)
      .number(Field::kLockType, is_pessimistic ? kPessimisticOp : static_cast<std::uint64_t>(lock.kind));
  info.number(Field::kLockForUpdateTs, lock.for_update_ts)
      .number_if_set(Field::kUseAsyncCommit, lock.is_async_commit)
      .number(Field::kMinCommitTs, lock.min_commit_ts);
  for (const Buffer& key : lock.secondaries) {
    info.bytes(Field::kSecondaries, key.view());
  }
  return info.take();
}

std::string key_error(std::uint32_t field, ByteView content) { return FieldWriter().bytes(field, content).take(); }
std::string key_error(std::uint32_t field, FieldWriter& details) { return key_error(field, details.take()); }
std::string abort_error(std::string_view text) { return key_error(kvrpcpb::KeyError::kAbort, text); }

/// Makes a kvrpcpb.KeyError. The error texts must contain TiKV's error names, because applications match on them. For
/// example, JuiceFS retries a transaction if the text contains "TxnLockNotFound".
struct KeyErrorWriter {
  std::string operator()(const mvcc::Locked& error) const {
    return key_error(kvrpcpb::KeyError::kLocked, encode_lock(error.lock));
  }
  std::string operator()(const mvcc::LockNotFound& error) const {
    return key_error(kvrpcpb::KeyError::kRetryable, text("TxnLockNotFound", error));
  }
  std::string operator()(const mvcc::PessimisticLockNotFound& error) const {
    return abort_error(text("PessimisticLockNotFound", error));
  }
  std::string operator()(const mvcc::AlreadyCommitted& error) const { return abort_error(text("Committed", error)); }
  std::string operator()(const mvcc::BelowSafePoint& error) const { return abort_error(text("BelowSafePoint", error)); }
  std::string operator()(const mvcc::WriteConflict& error) const {
    using Field = kvrpcpb::WriteConflict;
    FieldWriter out;
    out.number(Field::kStartTs, error.start_ts)
        .number(Field::kConflictTs, error.conflict_start_ts)
        .bytes(Field::kKey, error.key.view());
    out.bytes(Field::kPrimary, error.primary.view()).number(Field::kConflictCommitTs, error.conflict_commit_ts);
    return key_error(kvrpcpb::KeyError::kRetryable, text("WriteConflict", error)) +
           key_error(kvrpcpb::KeyError::kConflict,
                     out.number(Field::kReason, static_cast<std::uint64_t>(error.reason)));
  }
  std::string operator()(const mvcc::AlreadyExists& error) const {
    return key_error(kvrpcpb::KeyError::kAlreadyExist,
                     FieldWriter().bytes(kvrpcpb::AlreadyExist::kKey, error.key.view()));
  }
  std::string operator()(const mvcc::Deadlock& error) const {
    using Field = kvrpcpb::Deadlock;
    FieldWriter out;
    out.number(Field::kLockTs, error.lock.start_ts).bytes(Field::kLockKey, error.lock.key.view());
    for (const mvcc::Wait& wait : error.cycle) {
      out.bytes(Field::kWaitChain, FieldWriter()
                                       .number(kvrpcpb::WaitForEntry::kTxn, wait.start_ts)
                                       .number(kvrpcpb::WaitForEntry::kWaitForTxn, wait.holder_ts)
                                       .bytes(kvrpcpb::WaitForEntry::kKey, wait.key.view())
                                       .take());
    }
    return key_error(kvrpcpb::KeyError::kDeadlock, out.bytes(Field::kDeadlockKey, error.held_key.view()));
  }
  std::string operator()(const mvcc::CommitTsExpired& error) const {
    using Field = kvrpcpb::CommitTsExpired;
    FieldWriter out;
    out.number(Field::kStartTs, error.start_ts)
        .number(Field::kAttemptedCommitTs, error.attempted_commit_ts)
        .bytes(Field::kKey, error.key.view());
    return key_error(kvrpcpb::KeyError::kCommitTsExpired, out.number(Field::kMinCommitTs, error.min_commit_ts));
  }
  std::string operator()(const mvcc::TxnNotFound& error) const {
    using Field = kvrpcpb::TxnNotFound;
    return key_error(
        kvrpcpb::KeyError::kTxnNotFound,
        FieldWriter().number(Field::kStartTs, error.start_ts).bytes(Field::kPrimaryKey, error.primary.view()));
  }
  std::string operator()(const mvcc::AssertionFailed& error) const {
    using Field = kvrpcpb::AssertionFailed;
    FieldWriter out;
    out.number(Field::kStartTs, error.start_ts)
        .bytes(Field::kKey, error.key.view())
        .number(Field::kAssertion, static_cast<std::uint64_t>(error.assertion));
    return key_error(kvrpcpb::KeyError::kAssertionFailed,
                     out.number(Field::kExistingStartTs, error.existing_start_ts)
                         .number(Field::kExistingCommitTs, error.existing_commit_ts));
  }
  std::string operator()(const mvcc::PrimaryMismatch& error) const {
    return key_error(kvrpcpb::KeyError::kPrimaryMismatch,
                     FieldWriter().bytes(kvrpcpb::PrimaryMismatch::kLockInfo, encode_lock(error.lock)));
  }

  static std::string text(std::string_view name, const mvcc::KeyError& error) {
    return "quorate: " + mvcc::text_of(error) + " (" + std::string(name) + ")";
  }
};

std::string encode_key_error(const mvcc::KeyError& error) { return std::visit(KeyErrorWriter(), error); }

/// Builds a response to `command` that contains only the encoded KeyError `error`.
std::string with_key_error(TxnCommand command, ByteView error) {
  if (command != TxnCommand::scan && command != TxnCommand::batch_get) {
    return FieldWriter().bytes(kvrpcpb::AnyResponse::kError, error).take();
  }
  const std::string pair = FieldWriter().bytes(kvrpcpb::KvPair::kError, error).take();
  return FieldWriter()
      .bytes(kvrpcpb::PairsResponse::kPairs, pair)
      .bytes(command == TxnCommand::scan ? kvrpcpb::ScanResponse::kError : kvrpcpb::BatchGetResponse::kError, error)
      .take();
}

std::string encode_errors(TxnCommand command, const mvcc::Reply& reply, ResponseOptions options) {
  const mvcc::KeyError& first = reply.errors.front();
  if (command == TxnCommand::erase_range) {
    return FieldWriter().bytes(kvrpcpb::AnyResponse::kError, "quorate: " + mvcc::text_of(first)).take();
  }
  if ((options.can_commit || command == TxnCommand::check_secondaries) &&
      std::holds_alternative<mvcc::BelowSafePoint>(first)) {
    return encode_region_error(fatal_error(KeyErrorWriter::text("BelowSafePoint", first)));
  }
  if (command != TxnCommand::prewrite) {
    return with_key_error(command, encode_key_error(first));
  }
  FieldWriter out;
  for (const mvcc::KeyError& error : reply.errors) {
    // An assertion that the client has not requested stands for CheckNotExists: see read_async_commit().
    const auto* failed = options.has_assertions ? nullptr : std::get_if<mvcc::AssertionFailed>(&error);
    out.bytes(kvrpcpb::PrewriteResponse::kErrors,
              encode_key_error(failed == nullptr ? error : mvcc::AlreadyExists{failed->key}));
  }
  return out.take();
}

/// Encodes the reply's rows as pairs. A locked key becomes a pair with an error, and counts toward a scan's limit.
std::string encode_rows(const mvcc::Reply& reply, bool with_commit_ts) {
  constexpr std::size_t kTimestampField = 11;
  std::string out;
  out.reserve(reply.size_bytes() + reply.rows.size() * (kPairOverhead + (with_commit_ts ? kTimestampField : 0)));
  auto error = reply.errors.begin();
  for (const mvcc::Row& row : reply.rows) {
    FieldWriter others;
    if (row.is_locked) {
      QUORATE_ASSERT(error != reply.errors.end(), "each locked row has an error");
      others.bytes(kvrpcpb::KvPair::kError, encode_key_error(*error++));
    } else if (with_commit_ts) {
      others.number_if_set(kvrpcpb::KvPair::kCommitTs, row.commit_ts);
    }
    append_pair(out, row.key.view(), row.value.view(), others.take());
  }
  return out;
}

void write_locked_rows(FieldWriter& out, const mvcc::Reply& reply) {
  using Field = kvrpcpb::PessimisticLockResponse;
  for (const mvcc::Row& row : reply.rows) {
    out.bytes(Field::kValues, row.value.view());
  }
  for (const mvcc::Row& row : reply.rows) {
    out.flag(Field::kNotFounds, !row.exists);
  }
}

void write_locks(FieldWriter& out, std::uint32_t field, const mvcc::Reply& reply) {
  for (const mvcc::Lock& lock : reply.locks) {
    out.bytes(field, encode_lock(lock));
  }
}

}  // namespace

std::string encode_result(TxnCommand command, const mvcc::Reply& reply, ResponseOptions options) {
  const bool has_pairs = (command == TxnCommand::scan || command == TxnCommand::batch_get) && !reply.rows.empty();
  if (!reply.errors.empty() && !has_pairs) {
    return encode_errors(command, reply, options);
  }
  FieldWriter out;
  switch (command) {
    case TxnCommand::rollback:
    case TxnCommand::resolve:
    case TxnCommand::erase_range:
    case TxnCommand::unlock: break;
    case TxnCommand::batch_get:
    case TxnCommand::scan: return encode_rows(reply, options.needs_commit_ts);
    case TxnCommand::get:
      if (reply.rows.empty()) {
        out.flag(kvrpcpb::GetResponse::kNotFound, true);
      } else {
        const mvcc::Row& row = reply.rows.front();
        out.number_if_set(kvrpcpb::GetResponse::kCommitTs, options.needs_commit_ts ? row.commit_ts : 0)
            .bytes(kvrpcpb::GetResponse::kValue, row.value.view());
      }
      break;
    // Set one_pc_commit_ts only if this request asked for a one-phase commit, because client-go otherwise aborts its
    // process. `reply.commit_ts` can be set regardless, if an earlier request has committed the keys.
    case TxnCommand::prewrite:
      out.number_if_set(kvrpcpb::PrewriteResponse::kMinCommitTs, reply.min_commit_ts)
          .number_if_set(kvrpcpb::PrewriteResponse::kOnePcCommitTs, options.is_one_phase ? reply.commit_ts : 0);
      break;
    case TxnCommand::commit:
    case TxnCommand::cleanup: out.number_if_set(kvrpcpb::CommitResponse::kCommitVersion, reply.commit_ts); break;
    case TxnCommand::check_status:
      out.number_if_set(kvrpcpb::CheckTxnStatusResponse::kLockTtl, reply.ttl_ms)
          .number_if_set(kvrpcpb::CheckTxnStatusResponse::kCommitVersion, reply.commit_ts)
          .number_if_set(kvrpcpb::CheckTxnStatusResponse::kAction, reply.action);
      write_locks(out, kvrpcpb::CheckTxnStatusResponse::kLockInfo, reply);
      break;
    case TxnCommand::check_secondaries:
      write_locks(out.number_if_set(kvrpcpb::CheckSecondaryLocksResponse::kCommitTs, reply.commit_ts),
                  kvrpcpb::CheckSecondaryLocksResponse::kLocks, reply);
      break;
    case TxnCommand::heartbeat: out.number(kvrpcpb::TxnHeartBeatResponse::kLockTtl, reply.ttl_ms); break;
    case TxnCommand::scan_locks: write_locks(out, kvrpcpb::ScanLockResponse::kLocks, reply); break;
    case TxnCommand::lock_keys: write_locked_rows(out, reply); break;
  }
  return out.take();
}

std::optional<std::string> encode_failure(TxnCommand command, std::string_view text) {
  if (command == TxnCommand::check_secondaries) {
    return std::nullopt;
  }
  return command == TxnCommand::erase_range ? FieldWriter().bytes(kvrpcpb::AnyResponse::kError, text).take()
                                            : with_key_error(command, abort_error(text));
}

}  // namespace quorate::ranges::tikv
