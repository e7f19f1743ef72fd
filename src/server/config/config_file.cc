#include "server/config/config_file.h"

#include <array>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string_view>
#include <utility>

#include <yaml-cpp/yaml.h>

#include "server/config/flag_values.h"

namespace quorate::server {
namespace {

/// Keys of nested maps whose flag is not named "<prefix><key>".
constexpr std::array<std::pair<std::string_view, std::string_view>, 6> kRenamed{{
    {"allowed-hostname", "client-cert-allowed-hostname"},
    {"allowed-cn", "client-cert-allowed-cn"},
    {"peer-allowed-cn", "peer-cert-allowed-cn"},
    {"peer-allowed-hostname", "peer-cert-allowed-hostname"},
    {"skip-client-san-verification", "peer-skip-client-san-verification"},
    {"peer-peer-client-cert-auth", "peer-client-cert-auth"},  // not an etcd key, but common in real files
}};

std::string text_of(const YAML::Node& value, const Flag* known) {
  if (value.IsNull() || (known == nullptr && value.IsMap())) {
    return {};
  }
  if (value.IsSequence()) {
    std::string joined;
    for (const YAML::Node& item : value) {
      if (known == nullptr && !item.IsScalar()) {
        return {};
      }
      joined += (joined.empty() ? "" : ",") + item.as<std::string>();
    }
    return joined;
  }
  auto text = value.as<std::string>();
  const bool is_nanoseconds = known != nullptr && known->type == FlagType::duration && is_whole_number(text);
  return is_nanoseconds ? text + "ns" : text;
}

/// Flattens the map `discovery-config` into --discovery-* settings. The map has this form:
/// {token: T, client: {endpoints: [...], request-timeout: ..., secure: {...}, auth: {...}}}
void add_discovery(std::vector<FileSetting>& settings, std::span<const Flag> flags, const YAML::Node& value) {
  if (!value.IsMap()) {
    return;
  }
  for (const auto& item : value) {
    const auto key = item.first.as<std::string>();
    const bool is_map = item.second.IsMap();
    const bool is_section = key == "client" || key == "auth" || key == "secure";
    if (is_map && is_section) {
      add_discovery(settings, flags, item.second);
    } else {
      const std::string flag = "discovery-" + (key == "username" ? "user" : key);
      settings.push_back({flag, text_of(item.second, find_flag(flags, flag))});
    }
  }
}

/// Adds one key of the file, or several if its value is a map.
void add(std::vector<FileSetting>& settings, std::span<const Flag> flags, const std::string& key,
         const YAML::Node& value) {
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kMaps{
      {{"client-transport-security", ""}, {"peer-transport-security", "peer-"}, {"socket-options", "socket-"}}};
  if (key == "discovery-config") {
    add_discovery(settings, flags, value);
    return;
  }
  for (const auto& [map, prefix] : kMaps) {
    if (key == map && value.IsMap()) {
      for (const auto& item : value) {
        std::string flag = std::string(prefix) + item.first.as<std::string>();
        for (const auto& [from, to] : kRenamed) {
          flag = flag == from ? to : flag;
        }
        settings.push_back({flag, text_of(item.second, find_flag(flags, flag))});
      }
      return;
    }
    if (key == map && value.IsNull()) {
      return;
    }
  }
  settings.push_back({key, text_of(value, find_flag(flags, key))});
}

}  // namespace

Result<std::vector<FileSetting>> read_config_file(const std::string& path, std::span<const Flag> flags) {
  const std::string what = format_flag("config-file", path) + ": ";
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) {
    return fail(ErrorCode::invalid, what + "is a directory, not a file");
  }
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    return fail(ErrorCode::invalid, what + std::strerror(errno));
  }
  std::ostringstream text;
  text << file.rdbuf();
  std::vector<FileSetting> settings;
  try {
    const YAML::Node all = YAML::Load(text.str());
    if (!all.IsMap()) {
      return fail(ErrorCode::invalid, what + "must be a map of flag names to values, as in `name: n1`");
    }
    for (const auto& item : all) {
      add(settings, flags, item.first.as<std::string>(), item.second);
    }
  } catch (const YAML::Exception& error) {
    return fail(ErrorCode::invalid, what + error.what());
  }
  return settings;
}

}  // namespace quorate::server
