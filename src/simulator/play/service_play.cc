#include "simulator/play/service_play.h"

#include <chrono>

#include "codec/json.h"
#include "simulator/play/action.h"

namespace quorate::play {
namespace {

/// step() gives up if the displayed state has not changed for this long. Longer than any timeout that could change it.
constexpr Duration kStillAfter = std::chrono::seconds(15);
constexpr Duration kResolution = std::chrono::microseconds(500);
constexpr std::uint64_t kSegmentBytes = 1U << 16;

}  // namespace

ServicePlay::ServicePlay(const consensus::CoreFactory& cores, std::uint32_t servers)
    : cluster_({.node_count = servers, .factory = cores, .log = {.segment_bytes = kSegmentBytes}}, sim::Random(1),
               result_) {
  cluster_.add_initial_daemons();
}

bool ServicePlay::crash_or_restart(const std::vector<std::string>& tokens) {
  sim::Server* const server = cluster_.find_member(node_of(tokens[1]));
  if (server != nullptr && tokens[0] == "crash" && server->is_running()) {
    on_server_ends(*server);
    cluster_.end(*server, false);
  } else if (server != nullptr && tokens[0] == "restart" && !server->is_running()) {
    cluster_.start(*server);
  } else {
    return false;
  }
  return true;
}

bool ServicePlay::step() {
  const std::string before = scene();
  const Instant begin = cluster_.now();
  do {
    const Instant next = cluster_.queue().empty() ? Instant::max() : cluster_.queue().next_at();
    if (next > begin + kStillAfter || cluster_.has_failed()) {
      return false;
    }
    // Calling scene() costs more than running an event, so run all events within kResolution before calling it again.
    cluster_.run_for(next - cluster_.now() + kResolution);
  } while (scene() == before);
  at_ += cluster_.now() - begin;
  action_.clear();
  was_possible_ = true;
  return true;
}

void ServicePlay::act(const std::string& action) {
  const std::vector<std::string> tokens = tokenize(action);
  action_ = action;
  was_possible_ = tokens.size() >= 2 && do_action(tokens);
}

std::string ServicePlay::describe(std::uint64_t number) {
  return json::Object()
      .number("step", number)
      .number("us", at_ / std::chrono::microseconds(1))
      .text("cause", action_)
      .text("problem", was_possible_ ? std::string_view(result_.violation) : kImpossible)
      .add("scene", scene())
      .done();
}

}  // namespace quorate::play
