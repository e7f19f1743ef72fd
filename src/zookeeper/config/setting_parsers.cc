#include "zookeeper/config/setting_parsers.h"

#include <utility>

#include "base/text.h"
#include "env/address.h"
#include "env/posix/address.h"

namespace quorate::zookeeper {

std::unexpected<Error> bad_setting(const PendingSettings& settings, std::string_view key, std::string_view value,
                                   std::string_view reason) {
  const Error error{ErrorCode::invalid, std::string(key) + "=" + std::string(value) + ": " + std::string(reason)};
  const auto source = settings.sources.find(key);
  return std::unexpected(source == settings.sources.end() ? error : error.with_context(source->second));
}

std::optional<std::string> take(PendingSettings& settings, std::string_view key) {
  const auto found = settings.find(key);
  if (found == settings.end()) {
    return std::nullopt;
  }
  std::string value = std::move(found->second);
  settings.erase(found);
  return value.empty() ? std::nullopt : std::optional(std::move(value));
}

Status take_switch(PendingSettings& settings, std::string_view key, bool& to) {
  const std::optional<std::string> value = take(settings, key);
  if (value && !equals_ignore_case(*value, "true") && !equals_ignore_case(*value, "false")) {
    return bad_setting(settings, key, *value, "must be true or false");
  }
  to = value ? equals_ignore_case(*value, "true") : to;
  return {};
}

void take_property(PendingSettings& settings, std::string_view key, std::int64_t& to, std::int64_t min,
                   std::int64_t max) {
  const auto found = settings.find(key);
  const std::optional<std::int64_t> number = found == settings.end() ? std::nullopt : java_integer(found->second);
  if (number && *number >= min && *number <= max) {
    to = *number;
    settings.erase(found);
  }
}

void take_property(PendingSettings& settings, std::string_view key, bool& to) {
  const auto found = settings.find(key);
  if (found != settings.end()) {
    to = equals_ignore_case(found->second, "true");
    if (to || equals_ignore_case(found->second, "false")) {
      settings.erase(found);
    }
  }
}

Status refuse_property(PendingSettings& settings, std::string_view key, std::string_view reason) {
  bool is_true = false;
  take_property(settings, key, is_true);
  return is_true ? bad_setting(settings, key, "true", reason) : Status();
}

std::string take_host(PendingSettings& settings, const std::string& key) {
  const std::string otherwise = settings.contains(key) ? posix::loopback(0).host : "0.0.0.0";
  return std::string(env::without_brackets(take(settings, key).value_or(otherwise)));
}

}  // namespace quorate::zookeeper
