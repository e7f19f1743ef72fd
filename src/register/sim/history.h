#pragma once
// The history of a register's clients, and its checker.
//
// Rules:
//   1. All responses for a key return the same value.
//   2. A client proposed that value for the key before the response arrived.
//   3. "Not decided" is legal only if no client had read a value before the request was sent.
// These rules imply linearizability, because a write-once register is first empty and then has one value. No I/O.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"

namespace quorate::sim {

struct CellOperation {
  std::uint32_t client = 0;
  std::uint32_t node = 0;                 ///< the node that got the request
  std::optional<std::string> proposal{};  ///< the proposed value; nullopt for a read
  std::string key;
  Instant invoked{};
  Instant returned{};
  enum class Outcome : std::uint8_t {
    decided,
    not_decided,
    refused,  ///< the operation had no effect
    unknown,  ///< the operation may have taken effect, or may still do so
  };
  Outcome outcome = Outcome::unknown;
  std::string value;  ///< the key's value, if the outcome is `decided`
};

/// Checks the history of one group. Returns a description of the first violation, or an empty string.
[[nodiscard]] std::string check_cells(const std::vector<CellOperation>& history);

/// Describes the operation in one line of text, for the simulator's event log.
[[nodiscard]] std::string describe_operation(const CellOperation& operation);

}  // namespace quorate::sim
