#include "ranges/store/range_state.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "base/match.h"
#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges {
namespace {

/// Finds a key of an operation that is not in the range; null if there is none.
struct FindKeyOutside {
  const Descriptor& range;

  const Buffer* key(const Buffer& one) const { return range.contains(one.view()) ? nullptr : &one; }
  const Buffer* end(const Buffer& to) const { return to.empty() || to.view() == range.end ? nullptr : key(to); }
  const Buffer* keys(const std::vector<Buffer>& all) const {
    const auto found = std::ranges::find_if(all, [this](const Buffer& one) { return key(one) != nullptr; });
    return found == all.end() ? nullptr : &*found;
  }

  const Buffer* operator()(const Get& get) const { return keys(get.keys); }
  const Buffer* operator()(const Scan& scan) const { return scan.is_backward ? end(scan.to) : key(scan.from); }
  const Buffer* operator()(const Checksum& checksum) const { return key(checksum.from); }
  const Buffer* operator()(const Dump& dump) const { return key(dump.from); }
  const Buffer* operator()(const Export& page) const { return key(page.from); }
  const Buffer* operator()(const Put& put) const {
    const auto found = std::ranges::find_if(put.pairs, [this](const Pair& pair) { return key(pair.key) != nullptr; });
    return found == put.pairs.end() ? nullptr : &found->key;
  }
  const Buffer* operator()(const Erase& erase) const { return keys(erase.keys); }
  const Buffer* operator()(const EraseRange& erase) const {
    return key(erase.from) != nullptr ? &erase.from : end(erase.to);
  }
  const Buffer* operator()(const CompareAndSwap& swap) const { return key(swap.pair.key); }
  const Buffer* operator()(const Split& split) const {
    return split.keys.front().view() == range.start ? &split.keys.front() : keys(split.keys);
  }
  const Buffer* operator()(const Measured& measured) const { return keys(measured.expired); }
  const Buffer* operator()(const auto& /*step_of_a_merge*/) const { return nullptr; }
};

/// Like FindKeyOutside, for the unencoded user keys of a transactional operation.
std::optional<ByteView> key_outside(const mvcc::Operation& operation, const Descriptor& range) {
  using Found = std::optional<ByteView>;
  const auto key = [&](ByteView one) { return range.contains(mvcc::encode_key(one)) ? Found() : one; };
  const auto end = [&](ByteView to) { return to.empty() || mvcc::encode_key(to) == range.end ? Found() : key(to); };
  const auto of_scan = [&](const mvcc::Scan& scan) {
    return scan.is_backward ? end(scan.to.view()) : key(scan.from.view());
  };
  const auto of_erasure = [&](const mvcc::EraseRange& erase) {
    const Found first = key(erase.from.view());
    return first ? first : end(erase.to.view());
  };
  const auto of_removal = [&](const mvcc::RemoveGarbage& removal) {
    const Buffer* record = FindKeyOutside{range}.keys(removal.records);
    return record == nullptr ? Found() : record->view();
  };
  const auto of_others = [&](const auto& /*other*/) {
    const std::vector<ByteView> keys = mvcc::keys_of(operation);
    const auto found = std::ranges::find_if(keys, [&](ByteView one) { return key(one).has_value(); });
    return found == keys.end() ? Found() : *found;
  };
  return std::visit(Match{of_scan, of_erasure, of_removal, of_others}, operation);
}

std::optional<Reply> refusal_of_transaction(const mvcc::Operation& operation, const RangeState& state) {
  if (const std::optional<ByteView> key = key_outside(operation, state.descriptor)) {
    return Reply{.code = ReplyCode::key_not_in_range, .ranges = {state.descriptor}, .next = Buffer::copy_of(*key)};
  }
  const mvcc::Timestamp safe_point = state.gc_state.safe_point;
  const auto check = [&](const auto& one) -> std::optional<Reply> {
    if constexpr (requires { one.snapshot; }) {
      if (one.snapshot.ts < safe_point) {
        return reply_of({.errors = {mvcc::BelowSafePoint{one.snapshot.ts, safe_point}}});
      }
    } else if constexpr (requires { one.oldest_kept; }) {  // a step of a GC pass
      if (one.safe_point != safe_point) {
        return state.reply_with(ReplyCode::mismatch);
      }
    }
    return std::nullopt;
  };
  return std::visit(check, operation);
}

const Merge* merge_named_by(const Operation& operation) {
  return std::visit(
      [](const auto& one) -> const Merge* {
        if constexpr (requires { one.merge; }) {
          return &one.merge;
        } else {
          return nullptr;
        }
      },
      operation);
}

}  // namespace

std::optional<Reply> RangeState::refusal_of(const Request& request) const {
  if (Status valid = validate(request); !valid) {
    return Reply{.code = ReplyCode::invalid, .reason = std::move(valid.error().text)};
  }
  if (is_uninitialized() || request.range != descriptor.id) {
    return Reply{.code = ReplyCode::no_replica};
  }
  if (std::holds_alternative<Seal>(request.operation)) {
    return std::nullopt;  // WriteApplier checks a Seal itself, to distinguish temporary from permanent failures
  }
  const bool is_export = std::holds_alternative<Export>(request.operation);
  if (is_export && !is_sealed()) {
    return reply_with(ReplyCode::mismatch);
  }
  if (!is_export && is_sealed()) {
    return reply_with(ReplyCode::sealed);
  }
  if (is_reserved()) {
    if (const Merge* named = merge_named_by(request.operation); named != nullptr && *named == *merge) {
      return std::nullopt;
    }
  }
  if (request.version != descriptor.version) {
    return reply_with(ReplyCode::version_mismatch);
  }
  if (const auto* txn_op = std::get_if<mvcc::Operation>(&request.operation)) {
    return refusal_of_transaction(*txn_op, *this);
  }
  if (const Buffer* key = std::visit(FindKeyOutside{descriptor}, request.operation)) {
    return Reply{.code = ReplyCode::key_not_in_range, .ranges = {descriptor}, .next = *key};
  }
  return std::nullopt;
}

}  // namespace quorate::ranges
