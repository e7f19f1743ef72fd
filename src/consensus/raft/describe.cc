#include "consensus/raft/describe.h"

#include "base/match.h"
#include "consensus/raft/wire.h"
#include "consensus/replicated_log/describe.h"

namespace quorate::raft {

using consensus::describe_entry;
using consensus::describe_vote;

std::string describe_message(ByteView message) {
  const std::optional<Message> decoded = decode(message);
  if (!decoded) {
    return "(no message)";
  }
  const std::string term =
      " in term " + std::to_string(std::visit([](const auto& one) { return one.term.value(); }, *decoded));
  return std::visit(
      Match{[&](const PreVoteRequest& m) {
              return "pre-vote for term " + std::to_string(m.term.value()) + "? last " + describe_entry(m.last);
            },
            [&](const PreVoteResponse& m) {
              return "pre-vote for term " + std::to_string(m.requested.value()) + " " +
                     describe_vote(m.granted, m.conditional) + term;
            },
            [&](const VoteRequest& m) {
              return "vote?" + term + ", last " + describe_entry(m.last) + (m.by_transfer ? ", by transfer" : "");
            },
            [&](const VoteResponse& m) { return "vote " + describe_vote(m.granted, m.conditional) + term; },
            [&](const AppendEntries& m) {
              return "append" + term + " after " + describe_entry(m.previous) + ", commit " +
                     std::to_string(m.commit.value());
            },
            [&](const auto& m) { return consensus::describe(m, term); }},
      *decoded);
}

}  // namespace quorate::raft
