#include "ranges/sim/event_text.h"

#include <array>
#include <string_view>
#include <utility>
#include <variant>

#include "base/text.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/sim/transaction_text.h"

namespace quorate::ranges::simulated {
namespace {

constexpr std::array<std::string_view, 12> kReplyCodeNames = {
    "done",    "mismatch",   "other version", "outside",     "sealed",  "busy",
    "invalid", "not leader", "no replica",    "unavailable", "unknown", "no space"};

std::string copy_of(const Buffer& bytes) { return std::string(bytes.view()); }
std::string words_of(ByteView from, ByteView to) { return "[" + bound_text(from) + "," + bound_text(to) + ")"; }
std::string words_of(const Merge& merge) {
  return text_of(merge.source) + " v" + std::to_string(merge.source_version) + " into " + text_of(merge.target) + " v" +
         std::to_string(merge.target_version);
}

std::string words_of(const Get& get) { return "get " + join(get.keys, " ", copy_of); }
std::string words_of(const Scan& scan) {
  return (scan.is_backward ? "scan backward " : "scan ") + words_of(scan.from.view(), scan.to.view()) + " limit " +
         std::to_string(scan.limit);
}
std::string words_of(const Checksum& sum) { return "checksum " + words_of(sum.from.view(), sum.to.view()); }
std::string words_of(const Dump& dump) { return "dump from " + copy_of(dump.from); }
std::string words_of(const Export&) { return "export"; }
std::string words_of(const Put& put) { return "put " + text_of(put.pairs); }
std::string words_of(const Erase& erase) { return "erase " + join(erase.keys, " ", copy_of); }
std::string words_of(const EraseRange& erase) { return "erase " + words_of(erase.from.view(), erase.to.view()); }
std::string words_of(const CompareAndSwap& swap) {
  return "put " + text_of({&swap.pair, 1}) + " if " + (swap.expected ? copy_of(*swap.expected) : "absent");
}
std::string words_of(const Split& split) {
  return "split at " + join(split.keys, " ", [](const Buffer& key) { return bound_text(key.view()); });
}
std::string words_of(const Measured& size) {
  return "measured " + std::to_string(size.size_bytes) + " bytes, expired {" + join(size.expired, " ", copy_of) + "}";
}
std::string words_of(const Reserve& step) { return "reserve " + words_of(step.merge); }
std::string words_of(const Seal& step) { return "seal " + words_of(step.merge); }
std::string words_of(const Absorb& step) {
  return (step.next.empty() ? "absorb " : "absorb part of ") + words_of(step.merge);
}
std::string words_of(const Release& step) { return "release " + words_of(step.merge); }
std::string words_of(const mvcc::Operation& operation) { return operation_text(operation); }

}  // namespace

std::string text_of(RangeId range) {
  const KeySpaceKind kind = kind_of(range);
  return (kind == KeySpaceKind::raw ? "r" : "t") + std::to_string(range.value() + 1 - ids_of(kind).first.value());
}

std::string bound_text(ByteView bound) { return mvcc::decode_key(bound).value_or(std::string(bound)); }

std::string text_of(NodeId node) { return "n" + std::to_string(node.value()); }

std::string text_of(std::span<const NodeId> nodes) {
  return join(nodes, ",", [](NodeId node) { return text_of(node); });
}

std::string text_of(const Descriptor& range) {
  return text_of(range.id) + " v" + std::to_string(range.version) + " " + words_of(range.start, range.end) +
         (range.is_joint ? " joint " : " voters ") + text_of(range.voters) +
         (range.learners.empty() ? "" : " learners " + text_of(range.learners)) + " since " +
         std::to_string(range.members_index.value());
}

std::string text_of(const RangeState& state) {
  if (state.is_uninitialized()) {
    return "uninitialized";
  }
  return text_of(state.descriptor) + ", " + std::to_string(state.size_bytes) + " bytes" +
         (state.gc_state == mvcc::GcState() ? "" : ", " + gc_state_text(state.gc_state)) +
         (state.merge ? ", merges " + words_of(*state.merge) : "");
}

std::string text_of(std::span<const Pair> pairs) {
  const auto text = [](const Pair& pair) {
    return copy_of(pair.key) + "=" + copy_of(pair.value) + (pair.ttl_s == 0 ? "" : "(expires)");
  };
  return "{" + join(pairs, " ", text) + "}";
}

std::string text_of(const Request& request) {
  return text_of(request.range) + " v" + std::to_string(request.version) + " " +
         std::visit([](const auto& operation) { return words_of(operation); }, request.operation);
}

std::string text_of(const Reply& reply) {
  return std::string(kReplyCodeNames[std::to_underlying(reply.code)]) +
         (reply.pairs.empty() ? "" : " " + text_of(reply.pairs)) + reply_text(reply.transactional()) +
         (reply.reason.empty() ? "" : " (" + reply.reason + ")");
}

}  // namespace quorate::ranges::simulated
