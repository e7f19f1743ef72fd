#pragma once
// Reads the text of a Java properties file, such as zoo.cfg. Pure functions.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::zookeeper {

/// Sorted; if a key appears twice, the last value counts. Spaces around keys and values are removed, as ZooKeeper does.
using Properties = std::map<std::string, std::string, std::less<>>;

/// Knows comments (# and !), the separators `=`, `:` and space, continued lines, and escapes with a backslash.
[[nodiscard]] Properties parse_properties(std::string_view text);

/// The properties in the flags of a Java program: "-Dname=value -Xmx1g".
[[nodiscard]] Properties parse_java_flags(std::string_view flags);

/// A whole number as Integer.decode() takes it: 10, 0x10, #10 or 010. None if it is something else.
[[nodiscard]] std::optional<std::int64_t> java_integer(std::string_view text);

}  // namespace quorate::zookeeper
