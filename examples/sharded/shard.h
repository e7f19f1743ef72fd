#pragma once
// An in-memory state machine: the keys of one shard.

#include <iomanip>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>

#include <quorate/state_machine.h>

class Shard {
 public:
  /// The command that sets a key, or erases it if there is no value.
  static std::string command(const std::string& key, const std::optional<std::string>& value) {
    std::ostringstream out;
    out << std::quoted(key);
    if (value) out << std::quoted(*value);
    return out.str();
  }

  std::string apply(quorate::Step, std::string_view command) {
    std::istringstream in{std::string(command)};
    if (std::string key, value; in >> std::quoted(key) >> std::quoted(value)) {
      values_[key] = value;
    } else {
      values_.erase(key);
    }
    return "";
  }

  std::optional<std::string> get(const std::string& key) const {
    const auto found = values_.find(key);
    return found == values_.end() ? std::nullopt : std::optional(found->second);
  }

  void save(std::ostream& out) const {
    for (const auto& [key, value] : values_) out << std::quoted(key) << std::quoted(value);
  }

  void load(std::istream& in) {
    for (std::string key, value; in >> std::quoted(key) >> std::quoted(value);) values_[key] = value;
  }

 private:
  std::map<std::string, std::string> values_;
};
