#pragma once
// The protocols of the simulator and its scenarios: those of real clusters (src/consensus/protocols), and some that
// only demonstrate a problem.

#include <span>
#include <string_view>

#include "consensus/protocols/protocols.h"

namespace quorate {

[[nodiscard]] std::span<const consensus::Protocol* const> simulated_protocols();

[[nodiscard]] inline const consensus::Protocol* find_simulated(std::string_view name) {
  return protocols::find(name, simulated_protocols());
}

}  // namespace quorate
