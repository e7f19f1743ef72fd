#include "simulator/explore/describe.h"

#include <optional>

#include "base/text.h"
#include "consensus/contract/membership_codec.h"

namespace quorate::explore {

using consensus::Entry;
using consensus::EntryKind;
using consensus::Membership;

namespace {

std::string list(const std::vector<NodeId>& nodes) {
  return "{" + join(nodes, " ", [](NodeId node) { return to_text(node); }) + "}";
}

std::string content(const Entry& entry) {
  switch (entry.kind) {
    case EntryKind::noop: return "no-op";
    case EntryKind::command: return std::string(entry.payload.view());
    case EntryKind::configuration: break;
  }
  const std::optional<Membership> membership = consensus::decode_membership(entry.payload.view());
  return membership ? "members " + to_text(*membership) : "members that cannot be read";
}

}  // namespace

std::string to_text(NodeId node) { return "n" + std::to_string(node.value()); }

std::string to_text(EntryId id) { return std::to_string(id.index.value()) + "@" + std::to_string(id.term.value()); }

std::string to_text(const std::vector<Entry>& log) {
  std::string text;
  for (const Entry& entry : log) {
    if (entry.id.index.is_none()) {
      continue;
    }
    text += (text.empty() ? "" : ", ") + to_text(entry.id) + " " + content(entry);
  }
  return "[" + text + "]";
}

std::string to_text(const Membership& membership) {
  return list(membership.voters) + (membership.is_joint() ? " jointly with " + list(membership.outgoing_voters) : "");
}

}  // namespace quorate::explore
