#pragma once
// The list of all protocols. The server, the simulator, the model checker and the tests take them from here.
//
// To add one: define a consensus::Protocol (contract/protocol.h) in a new folder under src/consensus, add it to
// list.cc, and allow the include in CMake and tools/layers.toml. The tests find its scenarios by the folder's name.
// Constants.

#include <span>
#include <string>
#include <string_view>

#include "consensus/contract/protocol.h"

namespace quorate::protocols {

/// All protocols that a cluster can run. The first one is the default for a new cluster.
[[nodiscard]] std::span<const consensus::Protocol* const> all();

/// The protocols that keep a log. Features that need indexes, leaders, snapshots or a state machine, such as etcd's
/// API, require one of these. Clusters with the other protocols serve a register.
[[nodiscard]] std::span<const consensus::Protocol* const> ordered();

[[nodiscard]] const consensus::Protocol& default_protocol();

/// The protocol with that name in `list`, or null.
[[nodiscard]] const consensus::Protocol* find(std::string_view name,
                                              std::span<const consensus::Protocol* const> list = all());

/// Returns an error text if no cluster can run a protocol with that name; otherwise an empty string.
[[nodiscard]] std::string validate_name(std::string_view name);

/// Joins the protocols' names as "a, b and c", for help and error texts.
[[nodiscard]] std::string names(std::span<const consensus::Protocol* const> list = all());

}  // namespace quorate::protocols
