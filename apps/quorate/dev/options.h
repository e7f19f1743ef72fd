#pragma once
// The command line of `quorate dev`.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "dev/cluster.h"

namespace quorate::dev {

struct DevOptions {
  std::string command;  ///< empty: run in the foreground
  std::string directory = kDefaultDirectory;
  std::vector<std::string> node_names;  ///< the arguments of `start`, `stop`, `break` and `logs`
  std::vector<std::string> node_flags;  ///< flags of `quorate serve` for a new cluster
  std::size_t nodes = 0;                ///< 0: not given
  std::uint16_t port = 0;               ///< 0: not given
  std::uint16_t hosts = 0;              ///< 0: not given
  std::string fault;                    ///< for `break`: "leader", "link" or "disk"
  std::string format;                   ///< for `status`
  bool follow = false;                  ///< for `logs`
  bool etcd_only = false;
  bool yes = false;
};

/// Returns nullopt if the process must exit with `exit_code`. Any error has already been printed.
[[nodiscard]] std::optional<DevOptions> parse_dev_options(std::span<const std::string> args, int& exit_code);

}  // namespace quorate::dev
