#include "consensus/replicated_log/describe.h"

#include "consensus/contract/take_number.h"
#include "consensus/replicated_log/hard_state.h"

namespace quorate::consensus {
namespace {

std::string text_of(std::uint64_t value) { return std::to_string(value); }

std::string uncounted_words(bool uncounted) { return uncounted ? ", does not count" : ""; }

std::string in_repair_words(std::uint64_t loss) { return loss != 0 ? ", in repair" : ""; }

}  // namespace

std::string describe_entry(const EntryId& id) { return text_of(id.index.value()) + "@" + text_of(id.term.value()); }

std::string describe_vote(bool granted, bool conditional) {
  return std::string(granted ? "granted" : "refused") + (conditional ? " if all others do" : "");
}

std::string describe(const AppendAccepted& message, const std::string& term) {
  return "accepted" + term + " up to " + text_of(message.match.value()) + uncounted_words(message.uncounted) +
         in_repair_words(message.loss);
}

std::string describe(const AppendRejected& message, const std::string& term) {
  return "rejected" + term + ": " + text_of(message.rejected.value()) + ", logs match at most up to " +
         describe_entry(message.hint) + in_repair_words(message.loss);
}

std::string describe(const Heartbeat& message, const std::string& term) {
  return "heartbeat" + term + ", round " + text_of(message.round) + (message.regular ? "" : " for reads") +
         ", commit " + text_of(message.commit.value()) + ", minimum match " + text_of(message.min_match.value());
}

std::string describe(const HeartbeatResponse& message, const std::string& term) {
  return "heartbeat answered" + term + ", round " + text_of(message.round) + ", log matches up to " +
         text_of(message.verified.value()) + uncounted_words(message.uncounted) + in_repair_words(message.loss);
}

std::string describe(const CommitNotice& message, const std::string& term) {
  return "commit " + text_of(message.commit.value()) + term;
}

std::string describe(const ReadRequest& message, const std::string& term) {
  return "read " + text_of(message.number) + "?" + term;
}

std::string describe(const ReadResponse& message, const std::string& term) {
  return "read " + text_of(message.number) +
         (message.served ? " at " + text_of(message.index.value()) : std::string(" refused")) + term;
}

std::string describe(const TimeoutNow& /*message*/, const std::string& term) { return "campaign now" + term; }

std::string describe(const Quiesce& message, const std::string& term) {
  return "quiesce" + term + ", commit " + text_of(message.commit.value()) + ", minimum match " +
         text_of(message.min_match.value());
}

std::string describe(const Wake& /*message*/, const std::string& term) { return "wake" + term; }

std::string describe_state(ByteView blob) {
  const HardState hard = decode_hard_state(blob).value_or(HardState{});
  return "term " + text_of(hard.term.value()) + " vote " +
         (hard.vote.is_none() ? "none" : "n" + text_of(hard.vote.value()));
}

std::optional<Buffer> parse_state(std::string_view words) {
  const std::optional<std::uint64_t> term = take_number(words, "term ");
  if (!term) {
    return std::nullopt;
  }
  const std::optional<std::uint64_t> vote = take_number(words, " vote n");
  if (!words.empty() && words != " vote none") {
    return std::nullopt;
  }
  return encode(HardState{.term = Term(*term), .vote = NodeId(vote.value_or(0))});
}

}  // namespace quorate::consensus
