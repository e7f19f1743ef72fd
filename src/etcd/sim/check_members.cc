#include "etcd/sim/check_members.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <vector>

namespace quorate::sim {
namespace {

/// A revision that a member showed to a client. The client had sent its request at `asked`.
struct Answer {
  std::uint32_t node = 0;
  std::uint32_t client = 0;
  Instant asked;
  Instant shown;
  std::int64_t revision = 0;
};

std::vector<Answer> answers_of(const History& history) {
  std::vector<Answer> answers;
  for (const Operation& op : history.operations) {
    if (op.outcome == OperationOutcome::ok && op.revision > 0) {
      answers.push_back({op.node, op.client, op.invoked, op.returned, op.revision});
    }
  }
  for (const ShownRevision& seen : history.shown_to_watchers) {
    answers.push_back({seen.node, seen.client, seen.at, seen.at, seen.revision});
  }
  return answers;
}

std::string describe(const Answer& answer) {
  return "revision " + std::to_string(answer.revision) + " to client " + std::to_string(answer.client) + " at " +
         std::to_string(answer.shown.time_since_epoch() / std::chrono::milliseconds(1)) + " ms";
}

}  // namespace

std::string check_members(const History& history) {
  const std::vector<Answer> answers = answers_of(history);
  struct Moment {
    Instant at;
    /// false: the moment of the request. At equal times requests sort first, because the true order is unknown.
    bool is_shown = false;
    const Answer* answer = nullptr;
  };
  std::vector<Moment> moments;
  moments.reserve(2 * answers.size());
  for (const Answer& answer : answers) {
    moments.push_back({answer.asked, false, &answer});
    moments.push_back({answer.shown, true, &answer});
  }
  std::ranges::stable_sort(moments, {}, [](const Moment& moment) { return std::tuple(moment.at, moment.is_shown); });
  std::map<std::uint32_t, const Answer*> latest;  // by node: the greatest revision shown so far
  for (const Moment& moment : moments) {
    const Answer*& most = latest[moment.answer->node];
    if (moment.is_shown) {
      most = most == nullptr || moment.answer->revision > most->revision ? moment.answer : most;
    } else if (most != nullptr && moment.answer->revision < most->revision) {
      return "V-04: member " + std::to_string(moment.answer->node) + " went back: it showed " + describe(*most) +
             ", then " + describe(*moment.answer);
    }
  }
  return "";
}

}  // namespace quorate::sim
