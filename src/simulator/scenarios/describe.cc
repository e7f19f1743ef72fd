#include "simulator/scenarios/describe.h"

#include <algorithm>
#include <charconv>

#include "base/match.h"
#include "simulator/scenarios/node_event.h"

namespace quorate::scenarios {

using namespace consensus;  // NOLINT(google-build-using-namespace)

namespace {

/// The number of low bits of a term that hold the proposer, in protocols whose terms have one.
constexpr unsigned kProposerBits = 32;

std::string format_nodes(const std::vector<NodeId>& nodes) {
  std::string text = "{";
  for (const NodeId node : nodes) {
    text += (text.size() > 1 ? " " : "") + name_of(node);
  }
  return text + "}";
}

bool is_text(ByteView bytes) {
  return std::ranges::all_of(bytes, [](char c) { return c >= ' ' && c <= '~'; });
}

/// Returns the entry that `op` puts if its command is not readable text, else null.
const Entry* unreadable_command(const PersistOp& op) {
  const auto* put = std::get_if<Put>(&op);
  const bool is_one = put != nullptr && put->entry.kind == EntryKind::command && !is_text(put->entry.payload.view());
  return is_one ? &put->entry : nullptr;
}

std::string format_op(const PersistOp& op, const StateFormatter& describe_state, const CellFormatter& describe_cell) {
  return std::visit(Match{[&](const SetState& one) { return describe_state(one.blob.view()); },
                          [](const Put& one) { return to_text(one.entry); },
                          [](const TruncateFrom& one) { return "cut from " + std::to_string(one.index.value()); },
                          [](const DiscardBelow& one) { return "discard up to " + to_text(one.id); },
                          [](const ResetTo& one) { return "reset to " + to_text(one.snapshot); },
                          [&](const SetCell& one) {
                            return describe_cell ? describe_cell(one.key.view(), one.blob.view()) : std::string("cell");
                          }},
                    op);
}

}  // namespace

std::string format_membership(const Membership& membership) {
  std::string text = format_nodes(membership.voters);
  if (membership.is_joint()) {
    text += " leaving " + format_nodes(membership.outgoing_voters);
  }
  if (!membership.learners.empty()) {
    text += " learners " + format_nodes(membership.learners);
  }
  return text;
}

std::string to_text(Term term) {
  const std::uint64_t round = term.value() >> kProposerBits;
  const NodeId proposer(term.value() & ((std::uint64_t{1} << kProposerBits) - 1));
  if (round == 0) {
    return std::to_string(term.value());
  }
  return std::to_string(round) + "." + (proposer.is_none() ? "nobody" : name_of(proposer));
}

Term parse_term(std::string_view text) {
  std::uint64_t round = 0;
  std::uint64_t proposer = 0;
  const char* const end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, round);
  if (read.ec != std::errc() || read.ptr == end) {
    return Term(read.ec == std::errc() ? round : 0);
  }
  const std::string_view rest(read.ptr, static_cast<std::size_t>(end - read.ptr));
  const bool is_ballot = rest.starts_with(".n") && std::from_chars(rest.data() + 2, end, proposer).ec == std::errc();
  return is_ballot ? Term(round << kProposerBits | proposer) : Term();
}

std::string to_text(const EntryId& id) { return std::to_string(id.index.value()) + "@" + to_text(id.term); }

std::string to_text(const Entry& entry) {
  switch (entry.kind) {
    case EntryKind::noop: return to_text(entry.id) + " no-op";
    case EntryKind::command:
      return to_text(entry.id) + " " +
             (is_text(entry.payload.view()) ? std::string(entry.payload.view())
                                            : "command of " + std::to_string(entry.payload.view().size()) + " bytes");
    case EntryKind::configuration: return to_text(entry.id) + " configuration";
  }
  return "?";
}

std::string_view format_loss(const consensus::Loss& loss) {
  switch (loss.kind) {
    case consensus::Loss::Kind::none: return "";
    case consensus::Loss::Kind::tail: return ", lost its log's end";
    case consensus::Loss::Kind::promises: return ", lost what it promised";
  }
  return "?";
}

std::string_view format_timer(TimerKind kind) {
  switch (kind) {
    case TimerKind::election: return "election";
    case TimerKind::heartbeat: return "heartbeat";
    case TimerKind::retry: return "retry";
    case TimerKind::notice: return "notice";
  }
  return "?";
}

std::string format_persist(const Persist& write, const StateFormatter& describe_state,
                           const CellFormatter& describe_cell) {
  std::string text;
  for (std::size_t i = 0; i < write.ops.size();) {
    text += text.empty() ? "" : ", ";
    std::size_t end = i + 1;
    if (const Entry* first = unreadable_command(write.ops[i])) {
      const Entry* next = nullptr;
      while (end < write.ops.size() && (next = unreadable_command(write.ops[end])) != nullptr &&
             next->id == EntryId{LogIndex(first->id.index.value() + (end - i)), first->id.term}) {
        ++end;
      }
      if (end - i > 1) {
        text += std::to_string(first->id.index.value()) + ".." + to_text(unreadable_command(write.ops[end - 1])->id) +
                " " + std::to_string(end - i) + " commands";
        i = end;
        continue;
      }
    }
    text += format_op(write.ops[i], describe_state, describe_cell);
    i = end;
  }
  return text;
}

}  // namespace quorate::scenarios
