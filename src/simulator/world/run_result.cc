#include "simulator/world/run_result.h"

#include "base/text.h"

namespace quorate::sim {

std::string rounded_time(std::chrono::duration<double> time) {
  using namespace std::chrono_literals;
  if (time >= 48h) {
    return decimal_text(time / 24h) + " days";
  }
  if (time >= 2h) {
    return decimal_text(time / 1h) + " h";
  }
  if (time >= 2min) {
    return decimal_text(time / 1min) + " min";
  }
  return decimal_text(time / 1s) + " s";
}

}  // namespace quorate::sim
