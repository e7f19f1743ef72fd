// The calls of a transactional key space: its report, and the steps of a backup.

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include "ranges/admin/key_text.h"
#include "ranges/admin/rpc_handlers.h"
#include "ranges/admin/transaction_messages.h"

namespace quorate::ranges {
namespace {

constexpr std::uint64_t kMaxOperatorSafePointTtlMs = 3'600'000;
constexpr std::size_t kMaxLocksOfCall = 1024;  ///< locks that one call resolves; a retry resolves the rest

}  // namespace

void AdminRpcHandlers::serve_report(const Buffer& /*request*/, Done done) {
  TransactionsReport report = report_on(*transactions_, self_);
  report.gc_backlog = transactions_->gc_backlog();
  done(encode_call(report));
}

void AdminRpcHandlers::serve_gc(const Buffer& request, Done done) {
  const std::optional<mvcc::Timestamp> safe_point = decode_timestamp_call(request.view());
  if (!safe_point) {
    done(malformed());
    return;
  }
  Waiting& call = wait(std::move(done));
  const TimestampTo to = TimestampTo::to<&AdminRpcHandlers::on_timestamp>(this, call.ticket);
  call.tickets.push_back(transactions_->raise_safe_point_once(*safe_point, call.deadline, to));
}

void AdminRpcHandlers::serve_timestamp(const Buffer& request, Done done) {
  const std::optional<mvcc::Timestamp> floor = decode_timestamp_call(request.view());
  if (!floor) {
    done(malformed());
    return;
  }
  Waiting& call = wait(std::move(done));
  const TimestampTo to = TimestampTo::to<&AdminRpcHandlers::on_timestamp>(this, call.ticket);
  call.tickets.push_back(*floor == 0 ? transactions_->timestamps(1, call.deadline, to)
                                     : transactions_->timestamp_above(*floor, call.deadline, to));
}

void AdminRpcHandlers::serve_service_safe_point(const Buffer& request, Done done) {
  std::optional<ServiceSafePointCommand> command = decode_service_safe_point_command(request.view());
  if (!command || command->ttl_ms > kMaxOperatorSafePointTtlMs) {
    done(malformed());
    return;
  }
  Waiting& call = wait(std::move(done));
  const std::chrono::milliseconds ttl(static_cast<std::int64_t>(command->ttl_ms));
  call.tickets.push_back(
      transactions_->set_service_safe_point(std::move(command->name), command->at, ttl, call.deadline,
                                            TimestampTo::to<&AdminRpcHandlers::on_timestamp>(this, call.ticket)));
}

void AdminRpcHandlers::on_timestamp(std::uint64_t number, const Result<mvcc::Timestamp>& ts) {
  waiting_.pass(number, ts ? Result<std::string>(encode_timestamp_call(*ts)) : std::unexpected(ts.error()));
}

void AdminRpcHandlers::serve_backup_page(const Buffer& request, Done done) {
  const std::optional<PageQuery> query = decode_page_query(request.view());
  const Result<const Descriptor*> range = query ? locate(query->from) : malformed();
  if (!range) {
    done(std::unexpected(range.error()));
    return;
  }
  Waiting& call = wait(std::move(done));
  call.range = with_user_keys(**range);
  call.scan = {
      .from = Buffer::copy_of(query->from), .snapshot = {.ts = query->at}, .limit = UINT32_MAX, .is_paged = true};
  read_page(call);
}

void AdminRpcHandlers::read_page(Waiting& call) {
  call.tickets.push_back(
      space_.route({.range = call.range.id, .version = call.range.version, .operation = mvcc::Operation(call.scan)},
                   call.deadline, ReplyCallback::to<&AdminRpcHandlers::on_page>(this, call.ticket)));
}

void AdminRpcHandlers::on_page(std::uint64_t number, const Reply& reply) {
  Waiting& call = waiting_.at(number);
  const mvcc::Reply& read = reply.transactional();
  if (reply.code != ReplyCode::done || !read.errors.empty()) {
    call.response = refusal_of(reply);
    take_errors(call, read);
    if (call.locks.empty() || !push_transaction(call)) {
      resolve_and_finish(number);
    }
    return;
  }
  Reply page{.ranges = {call.range}, .next = read.next.empty() ? Buffer::copy_of(call.range.end) : read.next};
  for (const mvcc::Row& row : read.rows) {
    page.pairs.push_back({.key = row.key, .value = row.value});
  }
  waiting_.pass(number, std::string(encode_reply(page).view()));
}

bool AdminRpcHandlers::push_transaction(Waiting& call) {
  const mvcc::Lock& lock = call.locks.front();
  const Result<const Descriptor*> range = locate(lock.primary.view());
  if (!range) {
    return false;
  }
  const mvcc::Timestamp at = call.scan.snapshot.ts;
  const mvcc::CheckTxnStatus push{
      .primary = lock.primary, .start_ts = lock.start_ts, .caller_start_ts = at, .current_ts = at};
  call.tickets.push_back(space_.route({(*range)->id, (*range)->version, mvcc::Operation(push)}, call.deadline,
                                      ReplyCallback::to<&AdminRpcHandlers::on_pushed>(this, call.ticket)));
  return true;
}

void AdminRpcHandlers::on_pushed(std::uint64_t number, const Reply& reply) {
  if (reply.code != ReplyCode::done || reply.transactional().action != mvcc::Action::min_commit_ts_pushed) {
    resolve_and_finish(number);
    return;
  }
  Waiting& call = waiting_.at(number);
  call.scan.snapshot.resolved.push_back(call.locks.front().start_ts);
  call.locks.clear();
  read_page(call);
}

void AdminRpcHandlers::take_errors(Waiting& call, const mvcc::Reply& reply) {
  for (const mvcc::KeyError& error : reply.errors) {
    const auto* locked = std::get_if<mvcc::Locked>(&error);
    if (locked == nullptr) {
      call.response = fail(ErrorCode::busy, mvcc::text_of(error));
    } else if (call.locks.size() < kMaxLocksOfCall) {
      call.locks.push_back(locked->lock);
    }
  }
}

void AdminRpcHandlers::resolve_and_finish(std::uint64_t number) {
  Waiting& call = waiting_.at(number);
  if (call.locks.empty()) {
    waiting_.pass(number, call.response);
    return;
  }
  const mvcc::Lock& first = call.locks.front();
  call.response = fail(ErrorCode::busy, "the transaction " + std::to_string(first.start_ts) + " has locked the key `" +
                                            key_text(first.key.view()) + "`");
  call.tickets.push_back(
      transactions_->resolve(std::move(call.locks), call.deadline,
                             Callback<const Result<bool>&>::to<&AdminRpcHandlers::on_resolved>(this, number)));
}

void AdminRpcHandlers::on_resolved(std::uint64_t number, const Result<bool>& are_gone) {
  const std::string& locked = waiting_.at(number).response.error().text;
  std::string progress = ", and it or another one still runs";
  if (!are_gone) {
    progress = "; " + are_gone.error().text;
  } else if (*are_gone) {
    progress = "; the lock is resolved now";
  }
  waiting_.pass(number, fail(ErrorCode::busy, locked + progress));
}

}  // namespace quorate::ranges
