#include "ranges/tikv/txn_requests.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "ranges/mvcc/operations.h"
#include "ranges/mvcc/timestamp.h"
#include "ranges/tikv/kv_fields.h"
#include "ranges/tikv/request_reader.h"

namespace quorate::ranges::tikv {
namespace {

/// The values of TiKV's protobuf enum kvrpcpb.Op.
enum class WireOp : std::uint64_t { put = 0, erase = 1, lock = 2, insert = 4, pessimistic_lock = 5, check_absent = 6 };

std::optional<mvcc::Mutation::Kind> mutation_kind(WireOp op) {
  using Kind = mvcc::Mutation::Kind;
  switch (op) {
    case WireOp::put: return Kind::put;
    case WireOp::erase: return Kind::erase;
    case WireOp::lock: return Kind::lock;
    case WireOp::insert: return Kind::insert;
    case WireOp::check_absent: return Kind::check_absent;
    case WireOp::pessimistic_lock: break;
  }
  return std::nullopt;
}

class TxnReader : RequestReader {
 public:
  TxnReader(const Buffer& message, Caller caller) : RequestReader(message), caller_(caller) {}

  Result<DecodedCommand> decode(TxnCommand command) {
    ByteView chunks;
    std::uint64_t is_in_file = 0;
    read<kvrpcpb::AnyRequest::kTxnFile, kvrpcpb::AnyRequest::kTxnFile>(chunks, is_in_file);
    refuse_if(!chunks.empty() || is_in_file != 0, kNoFiles);
    return finish(operation_of(command));
  }

 private:
  static constexpr std::string_view kNoFiles = "quorate: transactions in files are not implemented";

  mvcc::Operation operation_of(TxnCommand command) {
    switch (command) {
      case TxnCommand::get: return get(one_key());
      case TxnCommand::batch_get: return get(all_keys(kvrpcpb::BatchGetRequest::kKeys));
      case TxnCommand::scan: return scan();
      case TxnCommand::scan_locks: return scan_locks();
      case TxnCommand::prewrite: return prewrite();
      case TxnCommand::commit: return commit();
      case TxnCommand::rollback: return rollback();
      case TxnCommand::cleanup: return cleanup();
      case TxnCommand::check_status: return check_status();
      case TxnCommand::check_secondaries: return check_secondaries();
      case TxnCommand::heartbeat: return heartbeat();
      case TxnCommand::resolve: return resolve();
      case TxnCommand::erase_range: return erase_range();
      case TxnCommand::lock_keys: return lock_keys();
      case TxnCommand::unlock: return unlock();
    }
    return {};
  }

  // ---- reads

  mvcc::Snapshot snapshot(mvcc::Timestamp ts) {
    constexpr std::uint64_t kReadCommitted = 1;
    std::uint64_t isolation = 0;
    read_in<kvrpcpb::Context::kIsolationLevel>(context_, isolation);
    refuse_if(isolation > kReadCommitted, "quorate: the isolation level RCCheckTS is not implemented");
    return {.ts = ts,
            .resolved = all_numbers(context_, kvrpcpb::Context::kResolvedLocks),
            .committed = all_numbers(context_, kvrpcpb::Context::kCommittedLocks),
            .ignores_locks = isolation == kReadCommitted};
  }

  mvcc::Get get(std::vector<Buffer> keys) {
    mvcc::Timestamp ts = 0;
    read<kvrpcpb::GetRequest::kVersion, kvrpcpb::GetRequest::kNeedCommitTs>(ts, decoded_.response.needs_commit_ts);
    mvcc::Get wanted{.keys = std::move(keys), .snapshot = snapshot(ts)};
    // A value taken from the lock of a committed transaction has no commit timestamp, so disable that shortcut.
    if (decoded_.response.needs_commit_ts) {
      wanted.snapshot.committed.clear();
    }
    return wanted;
  }

  /// Decodes a Scan. In a reverse scan, the request's start key is the exclusive upper bound.
  mvcc::Scan scan() {
    using Field = kvrpcpb::ScanRequest;
    ByteView start, end;
    mvcc::Timestamp ts = 0;
    std::uint64_t sample_step = 0;
    mvcc::Scan wanted;
    read<Field::kStartKey, Field::kLimit, Field::kVersion, Field::kKeyOnly, Field::kReverse, Field::kEndKey,
         Field::kSampleStep>(start, wanted.limit, ts, wanted.keys_only, wanted.is_backward, end, sample_step);
    refuse_if(sample_step > 1, "quorate: a scan with a sample_step is not implemented");
    wanted.from = shared(wanted.is_backward ? end : start);
    wanted.to = shared(wanted.is_backward ? start : end);
    wanted.snapshot = snapshot(ts);
    return wanted;
  }

  mvcc::ScanLocks scan_locks() {
    using Field = kvrpcpb::ScanLockRequest;
    ByteView from, to;
    mvcc::ScanLocks wanted;
    read<Field::kMaxVersion, Field::kStartKey, Field::kLimit, Field::kEndKey>(wanted.max_ts, from, wanted.limit, to);
    wanted.from = shared(from);
    wanted.to = shared(to);
    return wanted;
  }

  // ---- the two phases

  mvcc::Prewrite prewrite() {
    using Field = kvrpcpb::PrewriteRequest;
    ByteView primary;
    bool is_async = false;
    std::uint64_t assertion_level = 0;
    mvcc::Prewrite wanted;
    read<Field::kPrimaryLock, Field::kStartVersion, Field::kLockTtl, Field::kTxnSize, Field::kForUpdateTs,
         Field::kMinCommitTs, Field::kUseAsyncCommit, Field::kTryOnePc, Field::kMaxCommitTs, Field::kAssertionLevel>(
        primary, wanted.start_ts, wanted.ttl_ms, wanted.txn_size, wanted.for_update_ts, wanted.min_commit_ts, is_async,
        decoded_.response.is_one_phase, wanted.max_commit_ts, assertion_level);
    decoded_.response.can_commit = decoded_.response.is_one_phase || is_async;
    decoded_.response.has_assertions = assertion_level != 0;
    wanted.primary = shared(primary);
    wanted.commit_ts = decoded_.response.is_one_phase ? 1 : 0;
    for_each(Field::kMutations, [&](ByteView one) { wanted.mutations.push_back(mutation(one, assertion_level != 0)); });
    if (wanted.for_update_ts != 0) {
      read_pessimistic_checks(wanted.mutations);
    }
    if (is_async && !decoded_.response.is_one_phase) {
      read_async_commit(wanted);
    }
    return wanted;
  }

  /// The Rust client sends the secondary keys to every range, and lists keys that it only checks. A resolver would miss
  /// their locks, and roll back a committed transaction. So such a key is locked too.
  void read_async_commit(mvcc::Prewrite& prewrite) {
    prewrite.async_commit_ts = 1;
    for (mvcc::Mutation& one : prewrite.mutations) {
      if (one.key == prewrite.primary && prewrite.secondaries.empty()) {
        prewrite.secondaries = all_keys(kvrpcpb::PrewriteRequest::kSecondaries);
      }
      if (one.kind == mvcc::Mutation::Kind::check_absent && !caller_.is_client_go) {
        one.kind = mvcc::Mutation::Kind::lock;
        one.assertion = mvcc::Assertion::does_not_exist;
      }
    }
  }

  mvcc::Mutation mutation(ByteView message, bool has_assertions) {
    using Field = kvrpcpb::Mutation;
    ByteView key, value;
    std::uint64_t op = 0, assertion = 0;
    read_in<Field::kOp, Field::kKey, Field::kValue, Field::kAssertion>(message, op, key, value, assertion);
    const std::optional<mvcc::Mutation::Kind> kind = mutation_kind(WireOp{op});
    refuse_if(!kind, "quorate: a prewrite takes only Put, Del, Lock, Insert and CheckNotExists");
    const mvcc::Assertion asserted = assertion_of(assertion);
    return {.kind = kind.value_or(mvcc::Mutation::Kind::put),
            .key = shared(key),
            .value = shared(value),
            .assertion = has_assertions ? asserted : mvcc::Assertion::none};
  }

  mvcc::Assertion assertion_of(std::uint64_t number) {
    const bool is_known = number <= static_cast<std::uint64_t>(mvcc::Assertion::does_not_exist);
    refuse_if(!is_known, "quorate: a mutation has an unknown assertion");
    return is_known ? static_cast<mvcc::Assertion>(number) : mvcc::Assertion::none;
  }

  /// Sets each mutation's check from the request's pessimistic_actions. Surplus actions are ignored: the Rust client
  /// sends the whole transaction's actions to each range, and they are all equal.
  void read_pessimistic_checks(std::vector<mvcc::Mutation>& mutations) {
    using Field = kvrpcpb::PrewriteRequest;
    using Check = mvcc::Mutation::Check;
    std::size_t count = 0;
    const bool are_known = for_each_number(message_.view(), Field::kPessimisticActions, [&](std::uint64_t action) {
      const bool is_known = action <= static_cast<std::uint64_t>(Check::since_start);
      if (is_known && count < mutations.size()) {
        mutations[count++].check = static_cast<Check>(action);
      }
      return is_known;
    });
    refuse_if(!are_known || count < mutations.size(),
              "quorate: a pessimistic prewrite needs a known entry of pessimistic_actions for each mutation");
    for_each(Field::kForUpdateTsConstraints, [&](ByteView constraint) {
      std::uint64_t index = 0;
      mvcc::Timestamp expected = 0;
      read_in<kvrpcpb::ForUpdateTSConstraint::kIndex, kvrpcpb::ForUpdateTSConstraint::kExpectedForUpdateTs>(
          constraint, index, expected);
      refuse_if(index >= mutations.size(), "quorate: an index in for_update_ts_constraints has no mutation");
      if (index < mutations.size()) {
        mutations[index].expected_for_update_ts = expected;
      }
    });
  }

  /// Decodes a Commit. It always sets `can_commit`, as the request does not say whether it includes the primary key.
  mvcc::Commit commit() {
    using Field = kvrpcpb::CommitRequest;
    mvcc::Commit wanted{.keys = all_keys(Field::kKeys)};
    read<Field::kStartVersion, Field::kCommitVersion>(wanted.start_ts, wanted.commit_ts);
    decoded_.response.can_commit = true;
    return wanted;
  }

  mvcc::Rollback rollback() {
    using Field = kvrpcpb::BatchRollbackRequest;
    mvcc::Rollback wanted{.keys = all_keys(Field::kKeys)};
    read<Field::kStartVersion>(wanted.start_ts);
    return wanted;
  }

  // ---- other transactions' locks

  mvcc::Cleanup cleanup() {
    using Field = kvrpcpb::CleanupRequest;
    ByteView key;
    mvcc::Cleanup wanted;
    read<Field::kKey, Field::kStartVersion, Field::kCurrentTs>(key, wanted.start_ts, wanted.current_ts);
    wanted.key = shared(key);
    return wanted;
  }

  /// Decodes a CheckTxnStatus request, working around two problems of the Rust client. First, with
  /// `is_for_pessimistic_lock` the reply may be "no outcome yet". The client mistakes that for a rollback, and rolls
  /// back the transaction's other keys. So the flag is cleared, and the primary is really rolled back. Second, the
  /// client fails on TxnNotFound, and never requests the rollback of a missing primary. So the server rolls it back
  /// after the usual TTL.
  mvcc::CheckTxnStatus check_status() {
    using Field = kvrpcpb::CheckTxnStatusRequest;
    constexpr std::uint64_t kUsualTtlMs = 3000;
    ByteView primary;
    mvcc::CheckTxnStatus wanted;
    read<Field::kPrimaryKey, Field::kLockTs, Field::kCallerStartTs, Field::kCurrentTs, Field::kRollbackIfNotExist,
         Field::kForceSyncCommit, Field::kResolvingPessimisticLock, Field::kVerifyIsPrimary>(
        primary, wanted.start_ts, wanted.caller_start_ts, wanted.current_ts, wanted.rolls_back_if_missing,
        wanted.forces_sync_commit, wanted.is_for_pessimistic_lock, wanted.verifies_primary);
    wanted.primary = shared(primary);
    wanted.is_for_pessimistic_lock = wanted.is_for_pessimistic_lock && caller_.is_client_go;
    const bool is_old = mvcc::physical_ms_of(wanted.current_ts) > mvcc::physical_ms_of(wanted.start_ts) + kUsualTtlMs;
    wanted.rolls_back_if_missing = wanted.rolls_back_if_missing || (is_old && !caller_.is_client_go);
    wanted.resolves_async_commit = !caller_.is_client_go;
    return wanted;
  }

  mvcc::CheckSecondaryLocks check_secondaries() {
    using Field = kvrpcpb::CheckSecondaryLocksRequest;
    mvcc::CheckSecondaryLocks wanted{.keys = all_keys(Field::kKeys)};
    read<Field::kStartVersion>(wanted.start_ts);
    return wanted;
  }

  mvcc::TxnHeartbeat heartbeat() {
    using Field = kvrpcpb::TxnHeartBeatRequest;
    ByteView primary;
    mvcc::TxnHeartbeat wanted;
    read<Field::kPrimaryLock, Field::kStartVersion, Field::kAdviseLockTtl, Field::kMinCommitTs>(
        primary, wanted.start_ts, wanted.ttl_ms, wanted.min_commit_ts);
    wanted.primary = shared(primary);
    return wanted;
  }

  mvcc::ResolveLock resolve() {
    using Field = kvrpcpb::ResolveLockRequest;
    mvcc::ResolveLock wanted{.keys = all_keys(Field::kKeys)};
    mvcc::Outcome only;
    read<Field::kStartVersion, Field::kCommitVersion>(only.start_ts, only.commit_ts);
    if (only.start_ts != 0) {
      wanted.outcomes.push_back(only);
    }
    for_each(Field::kTxnInfos, [&](ByteView info) {
      mvcc::Outcome& outcome = wanted.outcomes.emplace_back();
      bool is_in_file = false;
      read_in<kvrpcpb::TxnInfo::kTxn, kvrpcpb::TxnInfo::kStatus, kvrpcpb::TxnInfo::kIsTxnFile>(
          info, outcome.start_ts, outcome.commit_ts, is_in_file);
      refuse_if(is_in_file, kNoFiles);
    });
    decoded_.does_nothing = wanted.outcomes.empty();
    return wanted;
  }

  /// Decodes a DeleteRange request. With notify_only it is a no-op: TiKV would only notify its analytical replicas.
  mvcc::EraseRange erase_range() {
    using Field = kvrpcpb::DeleteRangeRequest;
    ByteView from, to;
    read<Field::kStartKey, Field::kEndKey, Field::kNotifyOnly>(from, to, decoded_.does_nothing);
    return {shared(from), shared(to)};
  }

  // ---- pessimistic locks

  mvcc::PessimisticLock lock_keys() {
    using Field = kvrpcpb::PessimisticLockRequest;
    ByteView primary;
    std::int64_t wait_ms = 0;
    bool is_forced = false, is_fair = false;
    mvcc::PessimisticLock wanted;
    read<Field::kPrimaryLock, Field::kStartVersion, Field::kLockTtl, Field::kForUpdateTs, Field::kWaitTimeout,
         Field::kForce, Field::kReturnValues, Field::kMinCommitTs, Field::kCheckExistence, Field::kLockOnlyIfExists,
         Field::kWakeUpMode>(primary, wanted.start_ts, wanted.ttl_ms, wanted.for_update_ts, wait_ms, is_forced,
                             wanted.returns_values, wanted.min_commit_ts, wanted.checks_existence,
                             wanted.only_if_exists, is_fair);
    refuse_if(is_forced || is_fair, "quorate: fair locking (force, WakeUpModeForceLock) is not implemented");
    wanted.primary = shared(primary);
    constexpr std::int64_t kLongestMs = 3'600'000;  // only a cap on the input; the node applies a shorter limit later
    decoded_.lock_wait =
        std::chrono::milliseconds(wait_ms == 0 ? kLongestMs : std::clamp<std::int64_t>(wait_ms, 0, kLongestMs));
    for_each(Field::kMutations, [&](ByteView one) {
      ByteView key;
      std::uint64_t op = 0, assertion = 0;
      read_in<kvrpcpb::Mutation::kOp, kvrpcpb::Mutation::kKey, kvrpcpb::Mutation::kAssertion>(one, op, key, assertion);
      refuse_if(WireOp{op} != WireOp::pessimistic_lock,
                "quorate: only the operation PessimisticLock can lock a key; shared locks are not implemented");
      wanted.keys.push_back({shared(key), assertion_of(assertion) == mvcc::Assertion::does_not_exist});
    });
    return wanted;
  }

  mvcc::PessimisticRollback unlock() {
    using Field = kvrpcpb::PessimisticRollbackRequest;
    mvcc::PessimisticRollback wanted{.keys = all_keys(Field::kKeys)};
    read<Field::kStartVersion, Field::kForUpdateTs>(wanted.start_ts, wanted.for_update_ts);
    return wanted;
  }

  const Caller caller_;
};

}  // namespace

Result<DecodedCommand> decode_command(TxnCommand command, const Buffer& message, Caller caller) {
  return TxnReader(message, caller).decode(command);
}

}  // namespace quorate::ranges::tikv
