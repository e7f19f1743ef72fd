#include "server/config/log_options.h"

#include <optional>
#include <string>

#include "base/text.h"
#include "codec/json_value.h"
#include "server/config/flag_values.h"

namespace quorate::server {
namespace {

/// False if `value` has the wrong type for `key`. As in etcd, unknown keys are ignored.
bool set_rotation_option(std::string_view key, json::Value value, LogRotation& rotation) {
  const auto set = [](auto& option, const auto& parsed) {
    option = parsed.value_or(option);
    return parsed.has_value();
  };
  if (key == "maxsize") {
    return set(rotation.max_megabytes, parse_number(value.text()));
  }
  if (key == "maxage") {
    return set(rotation.max_age_days, parse_number<std::uint32_t>(value.text()));
  }
  if (key == "maxbackups") {
    return set(rotation.max_backups, parse_number<std::uint32_t>(value.text()));
  }
  if (key == "localtime") {
    return set(rotation.has_local_time, value.boolean());
  }
  if (key == "compress") {
    return set(rotation.compresses, value.boolean());
  }
  return true;
}

}  // namespace

Result<LogRotation> parse_log_rotation(std::string_view json) {
  constexpr std::string_view kRotationFlag = "log-rotation-config-json";
  const Result<json::Value> all = json::parse(json);
  if (!all || !all->is_object()) {
    return bad_value(kRotationFlag, json, "must be a JSON object" + (all ? "" : ": " + all.error().text));
  }
  LogRotation rotation;
  for (const auto& [key, value] : all->members()) {
    if (!set_rotation_option(lower_case(key), value, rotation)) {
      return bad_value(kRotationFlag, json, "has an invalid value for " + key);
    }
  }
  rotation.max_megabytes = rotation.max_megabytes == 0 ? LogRotation().max_megabytes : rotation.max_megabytes;
  return rotation;
}

}  // namespace quorate::server
