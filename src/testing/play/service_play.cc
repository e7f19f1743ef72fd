#include "testing/play/service_play.h"

#include <chrono>

#include "codec/json.h"
#include "testing/play/action.h"

namespace quorate::play {
namespace {

/// step() gives up if the displayed state has not changed for this long. Longer than any timeout that could change it.
constexpr Duration kStillAfter = std::chrono::seconds(15);
constexpr Duration kResolution = std::chrono::microseconds(500);

}  // namespace

ServicePlay::ServicePlay(const consensus::CoreFactory& cores) {
  settings_.nodes.factory = cores;
  settings_.nodes.log = sim::default_settings(1, cores).nodes.log;  // use small log files
}

bool ServicePlay::step() {
  const std::string before = scene();
  const Instant begin = world().now();
  do {
    const Instant next = world().queue().empty() ? Instant::max() : world().queue().next_at();
    if (next > begin + kStillAfter || world().has_failed()) {
      return false;
    }
    // Calling scene() costs more than running an event, so run all events within kResolution before calling it again.
    world().run_for(next - world().now() + kResolution);
  } while (scene() == before);
  at_ += world().now() - begin;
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
