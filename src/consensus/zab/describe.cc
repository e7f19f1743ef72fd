#include "consensus/zab/describe.h"

#include "base/match.h"
#include "consensus/replicated_log/describe.h"
#include "consensus/zab/wire.h"

namespace quorate::zab {

using consensus::describe_entry;
using consensus::describe_vote;

std::string describe_message(ByteView message) {
  const std::optional<Message> decoded = decode(message);
  if (!decoded) {
    return "(no message)";
  }
  const std::string number = std::to_string(std::visit([](const auto& one) { return one.term.value(); }, *decoded));
  const std::string epoch = " in epoch " + number;
  return std::visit(
      Match{[&](const Notification& m) {
              return "leader? history ends at " + describe_entry(m.last) + ", accepted epoch " + number;
            },
            [&](const NotificationResponse& m) {
              return "leader " + describe_vote(m.granted, m.conditional) + ", accepted epoch " + number;
            },
            [&](const NewEpoch& m) { return "new epoch " + number + "?" + (m.by_transfer ? " by transfer" : ""); },
            [&](const AckEpoch& m) {
              return "epoch " + number + " " + describe_vote(m.promised, m.conditional) + ", history ends at " +
                     describe_entry(m.last);
            },
            [&](const Sync& m) {
              return "history" + epoch + " after " + describe_entry(m.previous) + ", commit " +
                     std::to_string(m.commit.value());
            },
            [&](const Broadcast& m) {
              return "broadcast" + epoch + " after " + std::to_string(m.previous.value()) + ", commit " +
                     std::to_string(m.commit.value());
            },
            [&](const auto& m) { return consensus::describe(m, epoch); }},
      *decoded);
}

}  // namespace quorate::zab
