#include "server/config/log_options.h"

#include <algorithm>
#include <cctype>

#include <yaml-cpp/yaml.h>

#include "server/config/flag_values.h"

namespace quorate::server {

Result<LogRotation> parse_log_rotation(std::string_view json) {
  constexpr std::string_view kRotationFlag = "log-rotation-config-json";
  LogRotation rotation;
  try {
    const YAML::Node all = YAML::Load(std::string(json));
    if (!all.IsMap()) {
      return bad_value(kRotationFlag, json, "must be a JSON object");
    }
    for (const auto& item : all) {
      auto key = item.first.as<std::string>();
      std::ranges::transform(key, key.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
      if (key == "maxsize") {
        rotation.max_megabytes = item.second.as<std::uint64_t>();
      } else if (key == "maxage") {
        rotation.max_age_days = item.second.as<std::uint32_t>();
      } else if (key == "maxbackups") {
        rotation.max_backups = item.second.as<std::uint32_t>();
      } else if (key == "localtime") {
        rotation.has_local_time = item.second.as<bool>();
      } else if (key == "compress") {
        rotation.compresses = item.second.as<bool>();
      }
    }
  } catch (const YAML::Exception& error) {
    return bad_value(kRotationFlag, json, error.what());
  }
  rotation.max_megabytes = rotation.max_megabytes == 0 ? LogRotation().max_megabytes : rotation.max_megabytes;
  return rotation;
}

}  // namespace quorate::server
