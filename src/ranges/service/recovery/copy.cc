#include "ranges/service/recovery/copy.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::ranges {
namespace {

/// Of one range, the log that would win an election is the newest, unless it lacks what another replica has applied.
/// Of two ranges, the one with the greater version got the key later (descriptor.h).
const Copy* newest_copy_of(std::span<const Copy> copies, ByteView key) {
  std::map<RangeId, std::vector<const Copy*>> by_range;
  for (const Copy& copy : copies) {
    if (copy.contains(key)) {
      by_range[copy.range].push_back(&copy);
    }
  }
  const Copy* newest = nullptr;
  for (const auto& one : by_range) {
    const LogIndex applied = std::ranges::max(one.second, {}, &Copy::applied)->applied;
    const Copy* best = std::ranges::max(one.second, {}, [applied](const Copy* copy) {
      return std::tuple(copy->last.index >= applied, copy->last.term, copy->last.index, copy->until, copy->applied);
    });
    newest = newest == nullptr || best->version > newest->version ? best : newest;
  }
  return newest;
}

}  // namespace

std::vector<Copy> newest_copies(std::span<const Copy> copies, ByteView start, ByteView end) {
  std::set<ByteView> cuts{start};
  for (const Copy& copy : copies) {
    for (const ByteView bound : {ByteView(copy.start), ByteView(copy.end)}) {
      if (bound > start && (end.empty() || bound < end)) {
        cuts.insert(bound);
      }
    }
  }
  std::vector<Copy> cover;
  const Copy* previous = nullptr;
  for (const ByteView cut : cuts) {
    const Copy* newest = newest_copy_of(copies, cut);
    if (!cover.empty() && newest == previous) {
      continue;
    }
    if (!cover.empty()) {
      cover.back().end = cut;
    }
    cover.push_back(newest == nullptr ? Copy() : *newest);
    cover.back().start = cut;
    cover.back().end = end;
    previous = newest;
  }
  return cover;
}

std::string encode_copies(std::span<const Copy> copies) {
  codec::FieldWriter out;
  for (const Copy& copy : copies) {
    codec::FieldWriter one;
    one.bytes(1, copy.start).bytes(2, copy.end).number(3, copy.node.value()).number(4, copy.range.value());
    one.number(5, copy.version).number(6, copy.applied.value()).number(7, copy.last.index.value());
    one.number(8, copy.last.term.value()).number(9, copy.until.value()).flag(10, copy.is_damaged);
    out.bytes(1, one.take());
  }
  return out.take();
}

std::optional<std::vector<Copy>> decode_copies(ByteView bytes) {
  std::vector<Copy> copies;
  codec::FieldReader field(bytes);
  while (field.next()) {
    if (!field.is_bytes(1)) {
      continue;
    }
    Copy& copy = copies.emplace_back();
    std::uint64_t node = 0;
    std::uint64_t range = 0;
    std::uint64_t applied = 0;
    std::uint64_t last = 0;
    std::uint64_t term = 0;
    std::uint64_t until = 0;
    if (!codec::read_fields<1, 2, 3, 4, 5, 6, 7, 8, 9, 10>(field.bytes(), copy.start, copy.end, node, range,
                                                           copy.version, applied, last, term, until, copy.is_damaged)) {
      return std::nullopt;
    }
    copy.node = NodeId(node);
    copy.range = RangeId(range);
    copy.applied = LogIndex(applied);
    copy.last = {LogIndex(last), Term(term)};
    copy.until = LogIndex(until);
  }
  return field.ok() ? std::optional(std::move(copies)) : std::nullopt;
}

}  // namespace quorate::ranges
