#pragma once
// Drives a lesson in a test.

#include <algorithm>
#include <string>
#include <vector>

#include "simulator/play/service_play.h"

namespace quorate::play {

/// Performs the action, runs until nothing changes, and returns the last step.
inline std::string settled_after(ServicePlay& play, const std::string& action) {
  play.act(action);
  for (int i = 0; i < 2000 && play.step(); ++i) {
  }
  return play.describe(0);
}

inline void act_at_random(ServicePlay& play, const std::vector<std::string>& actions) {
  sim::Random random(1);
  for (int i = 0; i < 25; ++i) {
    std::string action = actions[random.between(0, actions.size() - 1)];
    std::ranges::replace(action, '#', static_cast<char>(random.between('0', '6')));
    std::ranges::replace(action, '@', static_cast<char>(random.between('A', 'D')));
    play.act(action);
    for (std::uint64_t left = random.between(0, 5); left > 0 && play.step(); --left) {
    }
  }
  for (const char* node : {"n1", "n2", "n3", "n4", "n5"}) {
    play.act(std::string("restart ") + node);
  }
}

}  // namespace quorate::play
