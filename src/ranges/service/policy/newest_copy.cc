#include "ranges/service/policy/newest_copy.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "cluster/recovery/newest_copy.h"
#include "codec/field_list.h"
#include "node/replicas/erasure_proof.h"

namespace quorate::ranges {
namespace {

/// Chooses the newest copy of `key`. The replicas of one range are copies of one log. Between two ranges, the one with
/// the greater version owned the key later (descriptor.h).
const Copy* newest_copy_of(std::span<const Copy> copies, ByteView key) {
  std::map<RangeId, std::vector<const Copy*>> by_range;
  for (const Copy& copy : copies) {
    if (copy.contains(key)) {
      by_range[copy.range].push_back(&copy);
    }
  }
  const auto candidate_of = [](const Copy& copy) {
    return cluster::Candidate{
        {.last = copy.last, .committed = copy.applied, .lineage = node::decode_held_history(copy.history).lineage}};
  };
  const auto preference_of = [](const Copy& copy) { return std::pair(copy.until, copy.applied); };
  const Copy* newest = nullptr;
  for (const auto& [range, replicas] : by_range) {
    const Copy* best = cluster::choose_newest(replicas, candidate_of, preference_of);
    newest = newest == nullptr || best->version > newest->version ? best : newest;
  }
  return newest;
}

constexpr auto kCopyFields = [](auto& field, auto& copy) {
  field.in_order(copy.start, copy.end, copy.node, copy.range, copy.version, copy.applied, copy.last.index,
                 copy.last.term, copy.until, copy.is_damaged);
  field.if_set(11, copy.history);
};
constexpr auto kCopiesFields = [](auto& field, auto& copies) { field(1, copies, kCopyFields); };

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

std::string encode_copies(std::span<const Copy> copies) { return codec::encode_message(copies, kCopiesFields); }

std::optional<std::vector<Copy>> decode_copies(ByteView bytes) {
  return codec::decode_message<std::vector<Copy>>(bytes, kCopiesFields);
}

}  // namespace quorate::ranges
