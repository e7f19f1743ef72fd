#pragma once
// The first step with every message: decode it, or trace why it is ignored.

#include "codec/added_fields.h"
#include "consensus/contract/core.h"
#include "consensus/contract/step_output.h"
#include "consensus/contract/trace_names.h"

namespace quorate::consensus {

/// The message in `input`, which `decode` reads. Nothing if it is no message of another node, or if it has a critical
/// field of a later version. `Point` has the protocol's trace points.
template <const std::string_view& kPrefix, class Point, class Decode>
[[nodiscard]] auto received_message(const Receive& input, const CoreConfig& config, StepOutput& output,
                                    const Decode& decode) {
  codec::UnknownField unknown;
  auto message = decode(input.message, config.version, &unknown);
  if (unknown.is_there()) {
    output.trace(trace_name<kPrefix>(Point::critical_field_unknown), input.from.value(), unknown.number);
    message.reset();
  } else if (!message || input.from == config.self) {
    output.trace(trace_name<kPrefix>(Point::malformed_message), input.from.value(), input.message.size());
    message.reset();
  }
  return message;
}

}  // namespace quorate::consensus
