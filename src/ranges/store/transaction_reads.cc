#include "ranges/store/transaction_reads.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/match.h"
#include "codec/varint.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/mvcc/records.h"
#include "ranges/store/transaction_cursor.h"

namespace quorate::ranges {
namespace {

/// An interval of the user's keys, encoded and clamped to the range.
env::Selection::Interval cut_to(const Descriptor& range, const Buffer& from, const Buffer& to) {
  const std::string end = mvcc::encode_bound(to.view());
  return {std::max(mvcc::encode_bound(from.view()), range.start),
          !end.empty() && (range.end.empty() || end < range.end) ? end : range.end};
}

std::unique_ptr<env::RecordCursor> open_get(const mvcc::Get& get, const RangeRecords& records) {
  std::vector<Buffer> keys;
  keys.reserve(get.keys.size());
  for (const Buffer& key : get.keys) {
    keys.push_back(Buffer::adopt(mvcc::encode_key(key.view())));
  }
  std::ranges::sort(keys, {}, &Buffer::view);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  const ByteView first = keys.empty() ? ByteView("\xFF") : keys.front().view();
  const std::string end = std::string(keys.empty() ? ByteView() : keys.back().view()) + '\xFF';
  return open_versions(
      {records.select(keys, WallTime()), records.scan(records::Kind::history, first, end, {.may_jump = true})},
      get.snapshot, UINT64_MAX, false);
}

/// The timestamp from which every read passes over the key of this head, or nothing if some read may return it.
std::optional<mvcc::Timestamp> absent_since(ByteView record) {
  const std::optional<mvcc::Head> head = mvcc::decode_head(records::decode_value(record)->bytes);
  return head && !head->lock && !head->exists() ? std::optional(head->replaced_ts) : std::nullopt;
}

std::unique_ptr<env::RecordCursor> open_scan(const mvcc::Scan& scan, const Descriptor& range,
                                             const RangeRecords& records) {
  const auto [from, to] = cut_to(range, scan.from, scan.to);
  return open_versions({records.scan_present(from, to, {.is_backward = scan.is_backward, .fills_cache = !scan.is_paged},
                                             {range.version, scan.snapshot.ts, absent_since}),
                        records.scan(records::Kind::history, from, to, {.may_jump = true})},
                       scan.snapshot, scan.limit, scan.keys_only);
}

std::unique_ptr<env::RecordCursor> open_lock_scan(const mvcc::ScanLocks& scan, const RangeState& state,
                                                  const RangeRecords& records) {
  const auto [from, to] = cut_to(state.descriptor, scan.from, scan.to);
  const bool may_have_some = state.gc_state.locks != 0 && state.gc_state.oldest_lock <= scan.max_ts;
  return open_locks({records.scan(records::Kind::lock, from, to, {.limit = may_have_some ? UINT64_MAX : 0}),
                     records.scan(records::Kind::pair, from, to, {.may_jump = true})},
                    scan);
}

Status add_garbage(const mvcc::FindGarbage& find, const env::RecordPage& page, mvcc::RemoveGarbage& step) {
  step = {.safe_point = find.safe_point, .oldest_kept = find.oldest_kept};
  bool is_valid = true;
  ByteView last;
  records::for_each_pair(page.bytes, page.sizes, [&](ByteView key, ByteView record) {
    is_valid = is_valid && mvcc::classify_record(key, records::decode_value(record)->bytes, step);
    last = key;
  });
  if (!page.is_last) {
    step.next = Buffer::adopt(std::string(last) + '\0');
  }
  return is_valid ? Status() : fail(ErrorCode::corrupt, "a record of a transaction is malformed");
}

}  // namespace

std::unique_ptr<env::RecordCursor> open_transaction_read(const mvcc::Operation& read, const RangeState& state,
                                                         const RangeRecords& records) {
  const Descriptor& range = state.descriptor;
  const auto open_pass = [&](const mvcc::FindGarbage& find) {
    return records.scan(std::max<ByteView>(find.from.view(), range.start), range.end, {.fills_cache = false});
  };
  return std::visit(Match{[&](const mvcc::Get& get) { return open_get(get, records); },
                          [&](const mvcc::Scan& scan) { return open_scan(scan, range, records); },
                          [&](const mvcc::ScanLocks& scan) { return open_lock_scan(scan, state, records); }, open_pass,
                          [](const auto& /*write*/) { return std::unique_ptr<env::RecordCursor>(); }},
                    read);
}

bool is_for_client(const mvcc::Operation& read) {
  const auto* scan = std::get_if<mvcc::Scan>(&read);
  return scan != nullptr ? !scan->is_paged : !std::holds_alternative<mvcc::FindGarbage>(read);
}

Result<std::size_t> add_page(const mvcc::Operation& read, env::RecordPage page, mvcc::Reply& reply) {
  if (const auto* find = std::get_if<mvcc::FindGarbage>(&read)) {
    QUORATE_TRY(add_garbage(*find, page, reply.removal));
    return std::size_t(0);
  }
  const Buffer block = Buffer::adopt(std::move(page.bytes));
  records::for_each_pair(block.view(), page.sizes, [&](ByteView encoded, ByteView row) {
    Buffer key = Buffer::adopt(*mvcc::decode_key(encoded));
    mvcc::Timestamp commit_ts = 0;
    row.remove_prefix(codec::read_varint(row, commit_ts));
    if (commit_ts != kLockedRow) {
      reply.rows.push_back({std::move(key), block.slice_of(row), commit_ts});
    } else if (std::holds_alternative<mvcc::ScanLocks>(read)) {
      reply.locks.push_back(mvcc::decode_head(row)->lock_on(key.view()));
    } else {
      reply.errors.emplace_back(mvcc::Locked{mvcc::decode_head(row)->lock_on(key.view())});
      reply.rows.push_back({.key = std::move(key), .is_locked = true});
    }
  });
  if (!is_for_client(read) && !page.is_last) {
    reply.next = Buffer::adopt(std::string(reply.rows.back().key.view()) + '\0');
  }
  return block.size();
}

}  // namespace quorate::ranges
