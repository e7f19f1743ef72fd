#pragma once
// One row of a server's table of settings, whether it came from a flag, a variable or a file. Plain data.

#include <string>
#include <string_view>

namespace quorate::server {

struct Setting {
  std::string name;    ///< a flag's name without dashes, or a key of a product's own file
  std::string value;   ///< as on the command line
  std::string source;  ///< such as "ETCD_NAME", "etcd.yaml, line 3" or kCommandLine
};

inline constexpr std::string_view kCommandLine = "command line";

/// The value, or "(hidden)" if the name is that of a password, a secret or a token.
[[nodiscard]] std::string shown_value(const Setting& setting);

}  // namespace quorate::server
