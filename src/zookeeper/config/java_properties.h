#pragma once
// Reads the text of a Java properties file, such as zoo.cfg. Pure functions.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::zookeeper {

/// Parsed Java properties. For a repeated key, the last value wins. Keys and values are trimmed, as in ZooKeeper.
using Properties = std::map<std::string, std::string, std::less<>>;

/// Parses a properties file, with comments (# and !), the separators `=`, `:` and space, continued lines and escapes.
[[nodiscard]] Properties parse_properties(std::string_view text);

/// The properties in the flags of a Java program: "-Dname=value -Xmx1g".
[[nodiscard]] Properties parse_java_flags(std::string_view flags);

/// Parses an integer like Integer.decode(): 10, 0x10, #10 or 010. Returns nothing for any other text.
[[nodiscard]] std::optional<std::int64_t> java_integer(std::string_view text);

}  // namespace quorate::zookeeper
