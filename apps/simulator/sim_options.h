#pragma once
// The flags of `quorate sim`, the run that they describe, and the command that repeats a run.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "consensus/protocols/protocols.h"
#include "server/command_line/command_line.h"
#include "simulator/runs/run.h"

namespace quorate {

/// Settings that override those drawn from the seed. An unset field overrides nothing.
struct RunOverrides {
  const consensus::Protocol* protocol = &protocols::default_protocol();
  std::string service = "etcd";
  std::uint64_t variant = 0;
  std::optional<std::uint32_t> nodes;
  std::optional<std::uint32_t> groups;
  std::optional<std::uint32_t> clients;
  std::optional<std::uint32_t> watchers;
  std::optional<std::uint64_t> safety_ms;
  std::string mix;  ///< "versions", "flags", "none"; empty: drawn from the seed
  std::string faults;
};

struct SimOptions {
  std::uint64_t seed = 1;
  std::uint64_t runs = 0;
  double cpu_seconds = 0;
  std::string injected_bug;
  std::string protocol;  ///< empty: not given
  bool is_verbose = false;
  std::string scenario;
  std::string listen = with_loopback_host("7007");  ///< the address of the playground
  double shrink_cpu_seconds = 20;
  RunOverrides overrides;
};

/// Adds the verbs serve, list, play, run and shrink.
void add_sim_verbs(CLI::App& app, SimOptions& options);

/// Validates the parsed flags, and sets the fields that follow from them.
[[nodiscard]] Status complete_sim_options(std::string_view verb, SimOptions& options);

/// The settings for `seed`. The faults in `overrides` must have been validated by complete_sim_options().
[[nodiscard]] sim::RunSettings settings_of(std::uint64_t seed, const RunOverrides& overrides);

/// The command that repeats the run exactly. `options` name its service and its injected bug.
[[nodiscard]] std::string repeat_command(const sim::RunSettings& settings, const SimOptions& options);

}  // namespace quorate
