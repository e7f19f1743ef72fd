#pragma once
// The commands of the lock service. README.md lists them with their replies.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>

struct Command {
  static constexpr std::size_t kMaxBytes = 256;
  static constexpr std::int64_t kMaxTtlSeconds = 30 * 24 * 3600;  // also keeps deadlines from overflowing
  static constexpr const char* kUsage =
      "expected acquire NAME OWNER SECONDS, renew NAME OWNER SECONDS, release NAME OWNER or expire, "
      "in at most 256 ASCII characters, with a TTL from 1 second to 30 days";

  std::string verb;
  std::string name;
  std::string owner;
  std::int64_t ttl_seconds = 0;

  /// Returns nothing if the text is malformed or exceeds a limit.
  static std::optional<Command> parse(std::string_view text) {
    const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
    if (text.size() > kMaxBytes || !std::all_of(text.begin(), text.end(), is_printable)) return std::nullopt;

    std::istringstream in{std::string(text)};
    Command command;
    in >> command.verb;
    if (command.verb == "acquire" || command.verb == "renew") {
      in >> command.name >> command.owner >> command.ttl_seconds;
      if (command.ttl_seconds < 1 || command.ttl_seconds > kMaxTtlSeconds) return std::nullopt;
    } else if (command.verb == "release") {
      in >> command.name >> command.owner;
    } else if (command.verb != "expire") {
      return std::nullopt;
    }
    if (std::string extra; !in || in >> extra) return std::nullopt;
    return command;
  }
};
