#include "node/serving/readiness.h"

#include <utility>

namespace quorate::node {
namespace {

Readiness readiness_before_start(const ReadinessFacts& facts) {
  if (!facts.has_leader) {
    return {UnreadyCause::no_majority, "it has started and is waiting for a majority"};
  }
  if (facts.is_joining) {
    return {UnreadyCause::joining, "it is new and is waiting to be promoted to voter"};
  }
  if (!facts.catch_up_reason.empty()) {
    return {UnreadyCause::catching_up, facts.catch_up_reason};
  }
  return {UnreadyCause::starting, "it is starting"};
}

}  // namespace

Readiness readiness_of(const ReadinessFacts& facts) {
  if (!facts.has_started && !facts.history_problem.empty()) {
    return {UnreadyCause::history, facts.history_problem};
  }
  if (facts.is_in_repair) {
    return {UnreadyCause::log_repair, "its log is damaged; waiting for log repair from its peers"};
  }
  if (facts.is_stopping) {
    return {UnreadyCause::stopping, "it is stopping"};
  }
  if (!facts.has_started) {
    return readiness_before_start(facts);
  }
  if (facts.lacks_votes) {
    return {UnreadyCause::lacks_votes, "it is waiting to be promoted to voter in some group"};
  }
  if (!facts.is_address_stored) {
    return {UnreadyCause::unpublished_address, "the cluster has not stored its address yet"};
  }
  if (facts.has_stopped_state_machine) {
    return {UnreadyCause::stopped_state_machine, "one of its state machines has stopped"};
  }
  if (std::string lag = facts.poll_lag(); !lag.empty()) {
    return {UnreadyCause::lag, std::move(lag)};
  }
  if (!facts.shortage.empty()) {
    return {UnreadyCause::exhausted_resource, "its " + std::string(facts.shortage) + ", so it takes no entries"};
  }
  return {};
}

}  // namespace quorate::node
