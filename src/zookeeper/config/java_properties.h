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

struct SourcedProperties {
  Properties values;
  Properties sources;  ///< for each key of `values`, where it was set

  void set(const std::string& key, const std::string& value, const std::string& source) {
    values[key] = value;
    sources[key] = source;
  }
};

/// Like parse_properties(), with the source "`path`, line N".
[[nodiscard]] SourcedProperties parse_sourced_properties(std::string_view text, const std::string& path);

/// The properties in the flags of a Java program: "-Dname=value -Xmx1g". With `has_quotes`, quotes group words.
[[nodiscard]] Properties parse_java_flags(std::string_view flags, bool has_quotes = false);

/// Parses an integer like Integer.decode(): 10, 0x10, #10 or 010. Returns nothing for any other text.
[[nodiscard]] std::optional<std::int64_t> java_integer(std::string_view text);

}  // namespace quorate::zookeeper
