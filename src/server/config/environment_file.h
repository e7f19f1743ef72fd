#pragma once
// Parses a file of variables as systemd's EnvironmentFile= does (systemd.exec(5)). A pure function.

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

namespace quorate::server {

struct EnvironmentFile {
  std::map<std::string, std::string, std::less<>> values;
  /// The first mistake that systemd passes over, and by which a variable may be lost: "line 3: ...". It quotes nothing.
  std::string mistake;
};

[[nodiscard]] EnvironmentFile parse_environment_file(std::string_view text);

}  // namespace quorate::server
