#pragma once
// The scenarios by name: the transcripts of src/consensus/*/testdata, which are compiled in.
//
// Pure functions over constants.

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/embedded_text.h"
#include "consensus/contract/protocol.h"

namespace quorate::scenarios {

/// All embedded scenarios, ordered by protocol, then by name. A scenario's folder is its protocol: "raft" for
/// src/consensus/raft/testdata/x.txt.
[[nodiscard]] std::span<const EmbeddedText> scenario_texts();

/// The first sentence of the scenario's description.
[[nodiscard]] std::string title_of(const EmbeddedText& scenario);

/// Finds scenarios by name, or by the ID of a catalogue entry that they test. An empty `protocol` means all protocols.
[[nodiscard]] std::vector<EmbeddedText> find_scenarios(std::string_view name_or_id, std::string_view protocol = {});

/// Plays the scenario with the protocol's cores and prints it as a sequence diagram. Returns false if an invariant was
/// violated, or if the events differ from the text. If the scenario belongs to another protocol, only its schedule is
/// used.
[[nodiscard]] bool play_scenario(const consensus::Protocol& protocol, const EmbeddedText& scenario,
                                 const std::function<void(std::string_view)>& print);

}  // namespace quorate::scenarios
