#include "ranges/tikv/txn_responses.h"

#include <cstddef>
#include <cstdint>
#include <variant>

#include "base/assert.h"
#include "codec/field_writer.h"
#include "ranges/tikv/pair_writer.h"
#include "ranges/tikv/regions.h"

namespace quorate::ranges::tikv {
namespace {

using codec::FieldWriter;

/// kvrpcpb.LockInfo.
std::string encode_lock(const mvcc::Lock& lock) {
  constexpr std::uint64_t kPessimisticOp = 5;  // in kvrpcpb.Op; the other lock kinds already equal their Op values
  const bool is_pessimistic = lock.kind == mvcc::Lock::Kind::pessimistic;
  FieldWriter info;
  info.bytes(1, lock.primary.view()).number(2, lock.start_ts).bytes(3, lock.key.view()).number(4, lock.ttl_ms);
  info.number(5, lock.txn_size).number(6, is_pessimistic ? kPessimisticOp : static_cast<std::uint64_t>(lock.kind));
  info.number(7, lock.for_update_ts).number_if_set(8, lock.is_async_commit).number(9, lock.min_commit_ts);
  for (const Buffer& key : lock.secondaries) {
    info.bytes(10, key.view());
  }
  return info.take();
}

std::string key_error(std::uint32_t field, ByteView content) { return FieldWriter().bytes(field, content).take(); }
std::string key_error(std::uint32_t field, FieldWriter& details) { return key_error(field, details.take()); }
std::string abort_error(std::string_view text) { return key_error(3, text); }

/// Makes a kvrpcpb.KeyError. The error texts must contain TiKV's error names, because applications match on them. For
/// example, JuiceFS retries a transaction if the text contains "TxnLockNotFound".
struct KeyErrorWriter {
  std::string operator()(const mvcc::Locked& error) const { return key_error(1, encode_lock(error.lock)); }
  std::string operator()(const mvcc::LockNotFound& error) const { return key_error(2, text("TxnLockNotFound", error)); }
  std::string operator()(const mvcc::PessimisticLockNotFound& error) const {
    return abort_error(text("PessimisticLockNotFound", error));
  }
  std::string operator()(const mvcc::AlreadyCommitted& error) const { return abort_error(text("Committed", error)); }
  std::string operator()(const mvcc::BelowSafePoint& error) const { return abort_error(text("BelowSafePoint", error)); }
  std::string operator()(const mvcc::WriteConflict& error) const {
    FieldWriter out;
    out.number(1, error.start_ts).number(2, error.conflict_start_ts).bytes(3, error.key.view());
    out.bytes(4, error.primary.view()).number(5, error.conflict_commit_ts);
    return key_error(2, text("WriteConflict", error)) +
           key_error(4, out.number(6, static_cast<std::uint64_t>(error.reason)));
  }
  std::string operator()(const mvcc::AlreadyExists& error) const {
    return key_error(5, FieldWriter().bytes(1, error.key.view()));
  }
  std::string operator()(const mvcc::Deadlock& error) const {
    FieldWriter out;
    out.number(1, error.lock.start_ts).bytes(2, error.lock.key.view());
    for (const mvcc::Wait& wait : error.cycle) {
      out.bytes(4, FieldWriter().number(1, wait.start_ts).number(2, wait.holder_ts).bytes(4, wait.key.view()).take());
    }
    return key_error(6, out.bytes(5, error.held_key.view()));
  }
  std::string operator()(const mvcc::CommitTsExpired& error) const {
    FieldWriter out;
    out.number(1, error.start_ts).number(2, error.attempted_commit_ts).bytes(3, error.key.view());
    return key_error(7, out.number(4, error.min_commit_ts));
  }
  std::string operator()(const mvcc::TxnNotFound& error) const {
    return key_error(8, FieldWriter().number(1, error.start_ts).bytes(2, error.primary.view()));
  }
  std::string operator()(const mvcc::AssertionFailed& error) const {
    FieldWriter out;
    out.number(1, error.start_ts).bytes(2, error.key.view()).number(3, static_cast<std::uint64_t>(error.assertion));
    return key_error(10, out.number(4, error.existing_start_ts).number(5, error.existing_commit_ts));
  }
  std::string operator()(const mvcc::PrimaryMismatch& error) const {
    return key_error(11, FieldWriter().bytes(1, encode_lock(error.lock)));
  }

  static std::string text(std::string_view name, const mvcc::KeyError& error) {
    return "quorate: " + mvcc::text_of(error) + " (" + std::string(name) + ")";
  }
};

std::string encode_key_error(const mvcc::KeyError& error) { return std::visit(KeyErrorWriter(), error); }

/// Builds a response to `command` that contains only the encoded KeyError `error`.
std::string with_key_error(TxnCommand command, ByteView error) {
  if (command != TxnCommand::scan && command != TxnCommand::batch_get) {
    return FieldWriter().bytes(2, error).take();
  }
  const std::string pair = FieldWriter().bytes(1, error).take();
  return FieldWriter().bytes(2, pair).bytes(command == TxnCommand::scan ? 3 : 5, error).take();
}

std::string encode_errors(TxnCommand command, const mvcc::Reply& reply, ResponseOptions options) {
  const mvcc::KeyError& first = reply.errors.front();
  if (command == TxnCommand::erase_range) {
    return FieldWriter().bytes(2, "quorate: " + mvcc::text_of(first)).take();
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
    out.bytes(2, encode_key_error(failed == nullptr ? error : mvcc::AlreadyExists{failed->key}));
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
      others.bytes(1, encode_key_error(*error++));
    } else if (with_commit_ts) {
      others.number_if_set(4, row.commit_ts);
    }
    append_pair(out, row.key.view(), row.value.view(), others.take());
  }
  return out;
}

void write_locked_rows(FieldWriter& out, const mvcc::Reply& reply) {
  for (const mvcc::Row& row : reply.rows) {
    out.bytes(5, row.value.view());
  }
  for (const mvcc::Row& row : reply.rows) {
    out.flag(6, !row.exists);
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
        out.flag(4, true);
      } else {
        const mvcc::Row& row = reply.rows.front();
        out.number_if_set(7, options.needs_commit_ts ? row.commit_ts : 0).bytes(3, row.value.view());
      }
      break;
    // Set one_pc_commit_ts only if this request asked for a one-phase commit, because client-go otherwise aborts its
    // process. `reply.commit_ts` can be set regardless, if an earlier request has committed the keys.
    case TxnCommand::prewrite:
      out.number_if_set(3, reply.min_commit_ts).number_if_set(4, options.is_one_phase ? reply.commit_ts : 0);
      break;
    case TxnCommand::commit:
    case TxnCommand::cleanup: out.number_if_set(3, reply.commit_ts); break;
    case TxnCommand::check_status:
      out.number_if_set(3, reply.ttl_ms).number_if_set(4, reply.commit_ts).number_if_set(5, reply.action);
      write_locks(out, 6, reply);
      break;
    case TxnCommand::check_secondaries: write_locks(out.number_if_set(4, reply.commit_ts), 3, reply); break;
    case TxnCommand::heartbeat: out.number(3, reply.ttl_ms); break;
    case TxnCommand::scan_locks: write_locks(out, 3, reply); break;
    case TxnCommand::lock_keys: write_locked_rows(out, reply); break;
  }
  return out.take();
}

std::optional<std::string> encode_failure(TxnCommand command, std::string_view text) {
  if (command == TxnCommand::check_secondaries) {
    return std::nullopt;
  }
  return command == TxnCommand::erase_range ? FieldWriter().bytes(2, text).take()
                                            : with_key_error(command, abort_error(text));
}

}  // namespace quorate::ranges::tikv
