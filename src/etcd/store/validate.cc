#include "etcd/store/validate.h"

#include <algorithm>
#include <compare>
#include <map>
#include <set>

#include "etcd/wire/request.h"

namespace quorate::etcd::store {
namespace {

using wire::RequestOp;

Failure check(const wire::RangeRequest& request) {
  if (request.key.empty()) {
    return Failure::empty_key;
  }
  const bool has_bad_order =
      request.sort_order < wire::RangeRequest::none || request.sort_order > wire::RangeRequest::descend;
  const bool has_bad_target =
      request.sort_target < wire::RangeRequest::by_key || request.sort_target > wire::RangeRequest::by_value;
  if (has_bad_order || has_bad_target) {
    return Failure::invalid_sort_option;
  }
  return Failure::none;
}

Failure check(const wire::PutRequest& request) {
  if (request.key.empty()) {
    return Failure::empty_key;
  }
  if (request.ignore_value && !request.value.empty()) {
    return Failure::value_provided;
  }
  if (request.ignore_lease && request.lease != 0) {
    return Failure::lease_provided;
  }
  return Failure::none;
}

Failure check(const wire::DeleteRangeRequest& request) {
  return request.key.empty() ? Failure::empty_key : Failure::none;
}

Failure check(const wire::TxnRequest& txn, std::size_t max_ops);

Failure check(const RequestOp& op, std::size_t max_ops) {
  switch (op.kind) {
    case RequestOp::Kind::range: return check(op.range);
    case RequestOp::Kind::put: return check(op.put);
    case RequestOp::Kind::delete_range: return check(op.delete_range);
    case RequestOp::Kind::txn: return check(op.txn, max_ops);
    case RequestOp::Kind::none: break;
  }
  return Failure::key_not_found;
}

/// Validates the operation counts first, then the keys of the compares, then the operations. A nested transaction may
/// use only the part of `max_ops` that its parents have left.
Failure check(const wire::TxnRequest& txn, std::size_t max_ops) {
  const std::size_t ops = std::max({txn.compare_count(), txn.success_count(), txn.failure_count()});
  if (ops > max_ops) {
    return Failure::too_many_ops;
  }
  wire::CompareRequest compare;
  for (wire::TxnFields compares = txn.compares(); compares.next(compare);) {
    if (compare.key.empty()) {
      return Failure::empty_key;
    }
  }
  for (const bool branch : {true, false}) {
    RequestOp op;
    for (wire::TxnFields list = txn.branch(branch); list.next(op);) {
      if (const Failure failure = check(op, max_ops - ops); failure != Failure::none) {
        return failure;
      }
    }
  }
  return Failure::none;
}

/// A set of deleted keys, stored as non-overlapping intervals, so that validating even a hostile transaction costs O(n
/// log n).
class Intervals {
 public:
  /// Adds [from, end), or the single key `from` if `end` is empty. An interval that ends before it begins is ignored.
  void add(ByteView from, ByteView end) {
    if (end.empty()) {
      insert({from, true}, from);
    } else if (from < end) {
      insert({end, false}, from);
    }
  }
  void add(const Intervals& other) {
    for (const auto& [from, to] : other.to_) {
      insert(to, from);
    }
  }
  [[nodiscard]] bool contains(ByteView key) const {
    const auto after = to_.upper_bound(key);
    return after != to_.begin() && std::prev(after)->second.holds(key);
  }

 private:
  struct End {
    ByteView key;
    bool inclusive = false;
    [[nodiscard]] bool holds(ByteView other) const { return other < key || (inclusive && other == key); }
    friend auto operator<=>(const End&, const End&) = default;
  };

  void insert(End to, ByteView from) {
    auto at = to_.upper_bound(from);
    if (at != to_.begin() && std::prev(at)->second.holds(from)) {
      --at;
      from = at->first;
    }
    const auto touches_next = [&] {
      return at->first < to.key || (to.inclusive && at->first == to.key) || at->first == from;
    };
    while (at != to_.end() && touches_next()) {
      to = std::max(to, at->second);
      at = to_.erase(at);
    }
    to_.emplace(from, to);
  }

  std::map<ByteView, End> to_;  ///< maps the start of each interval to its end
};

/// The keys that a list of operations puts and deletes.
struct Touched {
  std::set<ByteView> puts;
  Intervals deletes;
};

[[nodiscard]] bool touch(wire::TxnFields list, Touched& out);

/// Adds the keys of a nested transaction. Both branches may put the same key, because only one of them runs.
bool touch_nested(const wire::TxnRequest& txn, Touched& out) {
  Touched then_part;
  Touched else_part;
  if (!touch(txn.success(), then_part) || !touch(txn.failure(), else_part)) {
    return false;
  }
  for (ByteView key : then_part.puts) {
    if (out.deletes.contains(key) || !out.puts.insert(key).second) {
      return false;
    }
  }
  for (ByteView key : else_part.puts) {
    if (out.deletes.contains(key) || (!out.puts.insert(key).second && !then_part.puts.contains(key))) {
      return false;
    }
  }
  out.deletes.add(then_part.deletes);
  out.deletes.add(else_part.deletes);
  return true;
}

/// Adds the keys that `list` writes to `out`. Returns false if a key is put twice, or put and deleted. The checks run
/// in etcd's order: this list's deletes, its nested transactions, then its puts. As a result, a put in one nested
/// transaction and a delete in a later one are not detected as a conflict. A delete with range_end "\0" never
/// conflicts, because it is treated as the interval up to the key "\0".
bool touch(wire::TxnFields list, Touched& out) {
  RequestOp op;
  for (wire::TxnFields ops = list; ops.next(op);) {
    if (op.kind == RequestOp::Kind::delete_range) {
      out.deletes.add(op.delete_range.key, op.delete_range.range_end);
    }
  }
  for (wire::TxnFields ops = list; ops.next(op);) {
    if (op.kind == RequestOp::Kind::txn && !touch_nested(op.txn, out)) {
      return false;
    }
  }
  for (wire::TxnFields ops = list; ops.next(op);) {
    if (op.kind == RequestOp::Kind::put && (out.deletes.contains(op.put.key) || !out.puts.insert(op.put.key).second)) {
      return false;
    }
  }
  return true;
}

TxnClass classify(const wire::TxnRequest& txn) {
  TxnClass result = TxnClass::serializable_read;
  for (const bool branch : {true, false}) {
    RequestOp op;
    for (wire::TxnFields list = txn.branch(branch); list.next(op);) {
      const bool is_nested = op.kind == RequestOp::Kind::txn;
      if (is_nested ? classify(op.txn) == TxnClass::write : op.kind != RequestOp::Kind::range) {
        return TxnClass::write;
      }
      if (is_nested || !op.range.serializable) {
        result = TxnClass::linearizable_read;
      }
    }
  }
  return result;
}

template <class Request>
Failure validate(ByteView bytes) {
  Request request;
  return wire::read_request(bytes, request) ? check(request) : Failure::malformed;
}

}  // namespace

Failure validate_range(ByteView request) { return validate<wire::RangeRequest>(request); }
Failure validate_put(ByteView request) { return validate<wire::PutRequest>(request); }
Failure validate_delete_range(ByteView request) { return validate<wire::DeleteRangeRequest>(request); }

Failure validate_txn(ByteView request, std::uint32_t max_ops) {
  wire::TxnRequest txn;
  if (!wire::read_request(request, txn)) {
    return Failure::malformed;
  }
  if (const Failure failure = check(txn, max_ops); failure != Failure::none) {
    return failure;
  }
  for (const bool branch : {true, false}) {
    Touched touched;
    if (!touch(txn.branch(branch), touched)) {
      return Failure::duplicate_key;
    }
  }
  return Failure::none;
}

bool is_serializable_range(ByteView request) {
  wire::RangeRequest range;
  return wire::read_request(request, range) && range.serializable;
}

TxnClass classify_txn(ByteView request) {
  wire::TxnRequest txn;
  return wire::read_request(request, txn) ? classify(txn) : TxnClass::write;
}

}  // namespace quorate::etcd::store
