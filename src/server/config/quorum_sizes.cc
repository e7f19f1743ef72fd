#include "server/config/quorum_sizes.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <optional>
#include <vector>

#include "consensus/protocols/protocols.h"

namespace quorate::server {
namespace {

constexpr const char* kPhase1 = "--phase-1-quorum=";
constexpr const char* kPhase2 = "--phase-2-quorum=";

struct QuorumFlag {
  const char* flag;
  std::optional<std::uint32_t> size;
};

std::array<QuorumFlag, 2> quorum_flags(const MemberOptions& options) {
  return {QuorumFlag{kPhase1, options.phase_1_quorum}, QuorumFlag{kPhase2, options.phase_2_quorum}};
}

/// Formats the quorum flags that were set.
std::string given(const MemberOptions& options) {
  std::string text;
  for (const QuorumFlag& requested : quorum_flags(options)) {
    if (requested.size) {
      text += (text.empty() ? "" : " ") + (requested.flag + std::to_string(*requested.size));
    }
  }
  return text;
}

std::string names_of_those_that_take_sizes() {
  std::vector<const consensus::Protocol*> list;
  std::ranges::copy_if(protocols::all(), std::back_inserter(list), &consensus::Protocol::supports_quorum_sizes);
  return protocols::names(list);
}

/// Fails if quorum sizes are given for a protocol that supports only majority quorums.
Status check_protocol(const MemberOptions& options, const consensus::Protocol& protocol) {
  if (protocol.supports_quorum_sizes() || given(options).empty()) {
    return {};
  }
  return fail(ErrorCode::invalid, given(options) + ": " + std::string(protocol.name()) +
                                      " always uses majority quorums; omit the flag (quorum sizes are supported by " +
                                      names_of_those_that_take_sizes() + ")");
}

/// Returns "--phase-1-quorum=4", or "--phase-1-quorum=0 (a majority, 3)" for the default.
std::string shown(const char* flag, std::uint32_t size, std::size_t used) {
  return flag + std::to_string(size) + (size == 0 ? " (a majority, " + std::to_string(used) + ")" : "");
}

}  // namespace

Result<quorum::PhaseSizes> sizes_of_new_cluster(const MemberOptions& options, const consensus::Protocol& protocol,
                                                std::size_t voters) {
  QUORATE_TRY(check_protocol(options, protocol));
  const quorum::PhaseSizes sizes{options.phase_1_quorum.value_or(0), options.phase_2_quorum.value_or(0)};
  const std::string members = std::to_string(voters) + (voters == 1 ? " member" : " members") + " in --initial-cluster";
  for (const QuorumFlag& requested : quorum_flags(options)) {
    if (requested.size.value_or(0) > voters) {
      return fail(ErrorCode::invalid, requested.flag + std::to_string(*requested.size) + " exceeds the " + members +
                                          ": such a quorum can never be reached");
    }
  }
  if (!sizes.fit(voters)) {
    return fail(ErrorCode::invalid, shown(kPhase1, sizes.phase_1, sizes.phase_1_of(voters)) + " and " +
                                        shown(kPhase2, sizes.phase_2, sizes.phase_2_of(voters)) +
                                        " might not intersect among the " + members +
                                        ", so a decided value could be overwritten: their sum must be greater than " +
                                        std::to_string(voters));
  }
  return sizes;
}

Status check_stored_sizes(const MemberOptions& options, const consensus::Protocol& protocol, quorum::PhaseSizes stored,
                          const std::string& whose) {
  QUORATE_TRY(check_protocol(options, protocol));
  const std::string those = whose + " whose quorum sizes are " + stored.text() + " (phase 1 and phase 2)";
  if (options.phase_1_quorum.value_or(stored.phase_1) != stored.phase_1 ||
      options.phase_2_quorum.value_or(stored.phase_2) != stored.phase_2) {
    return fail(ErrorCode::foreign, those + ", but " + given(options) +
                                        " specifies different sizes; quorum sizes are fixed at bootstrap: omit the "
                                        "flags, or create a new cluster with an empty --data-dir");
  }
  if (!stored.are_majorities() && !protocol.supports_quorum_sizes()) {
    return fail(ErrorCode::foreign, those + ", which " + std::string(protocol.name()) + " does not support",
                "start this node with that cluster's --consensus");
  }
  return {};
}

}  // namespace quorate::server
