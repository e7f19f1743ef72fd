#include "ranges/store/request.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/match.h"
#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges {
namespace {

/// The size limit of an Absorb request, which carries one page of a merge's source range. It exceeds kMaxWriteBytes
/// because an almost full page may end with a key-value pair of the maximum size.
constexpr std::size_t kMaxAbsorbBytes = kMaxWriteBytes + (2U << 20);

std::size_t bytes_of_keys(const std::vector<Buffer>& keys) {
  std::size_t bytes = 0;
  for (const Buffer& key : keys) {
    bytes += key.size();
  }
  return bytes;
}

/// Checks the key's size. The empty key is allowed, because TiKV's Java client writes it on startup.
Status validate_key(const Buffer& key) { return mvcc::check_at_most("a key", key.size(), "bytes", kMaxKeyBytes); }

Status validate_keys(const std::vector<Buffer>& keys) {
  for (const Buffer& key : keys) {
    QUORATE_TRY(validate_key(key));
  }
  return mvcc::check_at_most("the request", keys.size(), "keys", kMaxKeys);
}

/// Checks the bounds' lengths. One extra byte is allowed: a client resumes a scan from the last key plus a zero byte.
Status validate_bounds(const Buffer& from, const Buffer& to) {
  return mvcc::check_at_most("a bound of the interval", std::max(from.size(), to.size()), "bytes", kMaxKeyBytes + 1);
}

Status validate_put(const Put& put) {
  for (const Pair& pair : put.pairs) {
    QUORATE_TRY(validate_key(pair.key));
  }
  return mvcc::check_at_most("the request", put.pairs.size(), "keys", kMaxKeys);
}

Status validate_split(const Split& split) {
  if (split.keys.empty() ||
      std::ranges::adjacent_find(split.keys, std::ranges::greater_equal(), &Buffer::view) != split.keys.end()) {
    return fail(ErrorCode::invalid, "a split needs at least one key, and its keys must be in ascending order");
  }
  if (split.first_id.is_none() || split.first_id.value() > kRangeGroups - split.keys.size()) {
    return fail(ErrorCode::invalid, "the ids of new ranges must be from 1 to " + std::to_string(kRangeGroups - 1));
  }
  return validate_keys(split.keys);
}

Status validate_merge(const Merge& merge) {
  const bool lacks_two_ranges = merge.target.is_none() || merge.source.is_none() || merge.source == merge.target;
  const bool lacks_interval =
      merge.source_start.empty() || (!merge.source_end.empty() && merge.source_end <= merge.source_start);
  if (lacks_two_ranges || lacks_interval) {
    return fail(ErrorCode::invalid, "a merge needs two different ranges, and the interval of the right one");
  }
  return {};
}

template <class... Kinds>
bool holds_one_of(const Operation& operation) {
  return (std::holds_alternative<Kinds>(operation) || ...);
}

Status validate_for_key_space(const Request& request) {
  const Operation& operation = request.operation;
  if (kind_of(request.range) == KeySpaceKind::raw) {
    return holds_one_of<mvcc::Operation>(operation) ? fail(ErrorCode::invalid, "a raw range has no transactions")
                                                    : Status();
  }
  if (holds_one_of<Get, Scan, Checksum, Dump, Put, Erase, EraseRange, CompareAndSwap>(operation)) {
    return fail(ErrorCode::invalid, "a transactional range does not accept raw requests");
  }
  const auto is_bound = [](const Buffer& key) { return mvcc::can_begin_range(key.view()); };
  if (const auto* split = std::get_if<Split>(&operation);
      split != nullptr && !std::ranges::all_of(split->keys, is_bound)) {
    return fail(ErrorCode::invalid, "a transactional range splits only at an encoded key of 1 to " +
                                        std::to_string(mvcc::kMaxUserKeyBytes) + " bytes");
  }
  return {};
}

}  // namespace

const mvcc::Reply& Reply::transactional() const {
  static const mvcc::Reply kEmpty;
  return txn_reply != nullptr ? *txn_reply : kEmpty;
}

std::size_t Reply::size_bytes() const {
  std::size_t bytes = txn_reply != nullptr ? txn_reply->size_bytes() : 0;
  for (const Pair& pair : pairs) {
    bytes += pair.key.size() + pair.value.size();
  }
  return bytes;
}

Reply reply_of(mvcc::Reply reply) {
  const bool has_failed = !reply.errors.empty() && reply.rows.empty();
  return {.code = has_failed ? ReplyCode::mismatch : ReplyCode::done,
          .txn_reply = std::make_shared<const mvcc::Reply>(std::move(reply))};
}

bool Request::is_read() const {
  const auto* txn_op = std::get_if<mvcc::Operation>(&operation);
  return txn_op != nullptr ? mvcc::is_read(*txn_op) : holds_one_of<Get, Scan, Checksum, Dump, Export>(operation);
}

bool Request::adds_data() const {
  const auto has_value = [](const mvcc::Mutation& mutation) {
    return mutation.kind == mvcc::Mutation::Kind::put || mutation.kind == mvcc::Mutation::Kind::insert;
  };
  const auto* prewrite = transactional<mvcc::Prewrite>();
  return prewrite != nullptr ? std::ranges::any_of(prewrite->mutations, has_value)
                             : holds_one_of<Put, CompareAndSwap>(operation);
}

std::size_t Request::size_bytes() const {
  const auto of_put = [](const Put& put) {
    std::size_t bytes = 0;
    for (const Pair& pair : put.pairs) {
      bytes += pair.key.size() + pair.value.size();
    }
    return bytes;
  };
  const auto of_swap = [](const CompareAndSwap& swap) {
    return swap.pair.key.size() + swap.pair.value.size() + (swap.expected ? swap.expected->size() : 0);
  };
  const auto of_others = [](const auto& other) -> std::size_t {
    if constexpr (requires { other.keys; }) {
      return bytes_of_keys(other.keys);
    } else if constexpr (requires { other.to; }) {
      return other.from.size() + other.to.size();
    } else if constexpr (requires { other.from; }) {
      return other.from.size();
    } else {
      return 0;
    }
  };
  return std::visit(Match{of_put, of_swap, [](const Measured& measured) { return bytes_of_keys(measured.expired); },
                          [](const Absorb& absorb) { return absorb.records.size(); },
                          [](const mvcc::Operation& one) { return mvcc::size_bytes_of(one); }, of_others},
                    operation);
}

Status validate(const Request& request) {
  const auto of_others = [](const auto& other) {
    if constexpr (requires { other.keys; }) {
      return validate_keys(other.keys);
    } else if constexpr (requires { other.merge; }) {
      return validate_merge(other.merge);
    } else if constexpr (requires { other.to; }) {
      return validate_bounds(other.from, other.to);
    } else {
      return validate_bounds(other.from, {});
    }
  };
  QUORATE_TRY(validate_for_key_space(request));
  QUORATE_TRY(std::visit(Match{[](const Put& put) { return validate_put(put); },
                               [](const CompareAndSwap& swap) { return validate_key(swap.pair.key); },
                               [](const Split& split) { return validate_split(split); },
                               [](const Measured& measured) { return validate_keys(measured.expired); },
                               [](const mvcc::Operation& one) { return mvcc::validate(one); }, of_others},
                         request.operation));
  return mvcc::check_at_most("the request", request.size_bytes(), "bytes of keys and values",
                             std::holds_alternative<Absorb>(request.operation) ? kMaxAbsorbBytes : kMaxWriteBytes);
}

}  // namespace quorate::ranges
