#include "etcd/sim/check_members.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <vector>

namespace quorate::sim {
namespace {

/// A revision that a member showed to a client. The client had sent its request at `requested`.
struct Response {
  std::uint32_t node = 0;
  std::uint32_t client = 0;
  Instant requested;
  Instant shown;
  std::int64_t revision = 0;
};

std::vector<Response> responses_of(const History& history) {
  std::vector<Response> responses;
  for (const Operation& op : history.operations) {
    if (op.outcome == OperationOutcome::ok && op.revision > 0) {
      responses.push_back({op.node, op.client, op.invoked, op.returned, op.revision});
    }
  }
  for (const ShownRevision& seen : history.shown_to_watchers) {
    responses.push_back({seen.node, seen.client, seen.at, seen.at, seen.revision});
  }
  return responses;
}

std::string describe(const Response& response) {
  return "revision " + std::to_string(response.revision) + " to client " + std::to_string(response.client) + " at " +
         std::to_string(response.shown.time_since_epoch() / std::chrono::milliseconds(1)) + " ms";
}

}  // namespace

std::string check_members(const History& history) {
  const std::vector<Response> responses = responses_of(history);
  struct Moment {
    Instant at;
    /// True if `at` is when the response arrived, false if it is when the request was sent. On a tie requests sort
    /// first, because the true order is unknown.
    bool is_shown = false;
    const Response* response = nullptr;
  };
  std::vector<Moment> moments;
  moments.reserve(2 * responses.size());
  for (const Response& response : responses) {
    moments.push_back({response.requested, false, &response});
    moments.push_back({response.shown, true, &response});
  }
  std::ranges::stable_sort(moments, {}, [](const Moment& moment) { return std::tuple(moment.at, moment.is_shown); });
  std::map<std::uint32_t, const Response*> latest;  // by node: the greatest revision shown so far
  for (const Moment& moment : moments) {
    const Response*& max = latest[moment.response->node];
    if (moment.is_shown) {
      max = max == nullptr || moment.response->revision > max->revision ? moment.response : max;
    } else if (max != nullptr && moment.response->revision < max->revision) {
      return "V-04: member " + std::to_string(moment.response->node) + " went back: it showed " + describe(*max) +
             ", then " + describe(*moment.response);
    }
  }
  return "";
}

}  // namespace quorate::sim
