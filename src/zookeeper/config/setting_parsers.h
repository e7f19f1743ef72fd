#pragma once
// Helpers that parse a zoo.cfg setting and remove it from the map. Settings that remain have no effect, and are listed
// in a warning.
//
// Blocking; used only at startup.

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "zookeeper/config/java_properties.h"

namespace quorate::zookeeper {

inline constexpr std::string_view kJavaPrefix = "zookeeper.";
// System properties that do not begin with "zookeeper.". The first two name the JAAS file and krb5.conf.
inline constexpr std::string_view kJaasFile = "java.security.auth.login.config";
inline constexpr std::string_view kKerberosFile = "java.security.krb5.conf";
inline constexpr std::string_view kReadOnlyMode = "readonlymode.enabled";
inline constexpr std::string_view kContainerPrefix = "znode.container.";

/// The settings that have not been applied yet.
struct PendingSettings : Properties {
  Properties sources;  ///< of all settings, also of those that were taken
};

/// An error that names the setting's source, if it has one.
[[nodiscard]] std::unexpected<Error> bad_setting(const PendingSettings& settings, std::string_view key,
                                                 std::string_view value, std::string_view reason);

/// Removes the setting and returns its value. Returns nullopt if the key is unset or empty.
[[nodiscard]] std::optional<std::string> take(PendingSettings& settings, std::string_view key);

/// Takes a setting that must be `true` or `false`, as in ZooKeeper.
[[nodiscard]] Status take_switch(PendingSettings& settings, std::string_view key, bool& to);

/// Takes a boolean system property. As in ZooKeeper, any value other than `true` means false. A value that is neither
/// `true` nor `false` stays in `settings`, so that it is listed in the warning about ignored settings.
void take_property(PendingSettings& settings, std::string_view key, bool& to);
/// Like the function above, for an integer in Java's syntax, from `min` to `max`.
void take_property(PendingSettings& settings, std::string_view key, std::int64_t& to, std::int64_t min,
                   std::int64_t max = INT32_MAX);
/// Fails if the property is `true`.
[[nodiscard]] Status refuse_property(PendingSettings& settings, std::string_view key, std::string_view reason);

template <class Number>
[[nodiscard]] Status take_number(PendingSettings& settings, std::string_view key, Number& to) {
  const std::optional<std::string> value = take(settings, key);
  if (!value) {
    return {};
  }
  Number number{};
  const char* const end = value->data() + value->size();
  const auto parsed = std::from_chars(value->data() + (value->starts_with('+') ? 1 : 0), end, number);
  if (parsed.ec != std::errc() || parsed.ptr != end) {
    return bad_setting(settings, key, *value, "must be a number");
  }
  to = number;
  return {};
}

/// Takes a host to listen on, which defaults to all addresses. As in Java, an IPv6 address may be in brackets, and an
/// empty host is the loopback address.
[[nodiscard]] std::string take_host(PendingSettings& settings, const std::string& key);

}  // namespace quorate::zookeeper
