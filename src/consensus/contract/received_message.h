#pragma once
// Decodes an incoming message, or traces why it is ignored.

#include "codec/added_fields.h"
#include "consensus/contract/core.h"
#include "consensus/contract/step_output.h"
#include "consensus/contract/trace_names.h"

namespace quorate::consensus {

/// Decodes the message in `input` with `decode`. Returns nullopt if it is not a valid message from another node, or has
/// an unknown critical field. `Point` is the enumeration of the protocol's trace points.
template <const std::string_view& kPrefix, class Point, class Decode>
[[nodiscard]] auto received_message(const Receive& input, const CoreConfig& config, StepOutput& output,
                                    const Decode& decode) {
  codec::UnknownField unknown;
  auto message = decode(input.message, config.version, &unknown);
  if (unknown.is_present()) {
    output.trace(trace_name<kPrefix>(Point::critical_field_unknown), input.from.value(), unknown.number);
    message.reset();
  } else if (!message || input.from == config.self) {
    output.trace(trace_name<kPrefix>(Point::malformed_message), input.from.value(), input.message.size());
    message.reset();
  }
  return message;
}

}  // namespace quorate::consensus
