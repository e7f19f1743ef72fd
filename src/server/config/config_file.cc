#include "server/config/config_file.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include <yaml-cpp/yaml.h>

#include "env/posix/input/text_file.h"
#include "server/config/flag_values.h"

namespace quorate::server {
namespace {

using NamePair = std::pair<std::string_view, std::string_view>;

/// The nested maps, each with the prefix of its keys' flags. All but the first four are inside `discovery-config`.
constexpr NamePair kSections[] = {{"client-transport-security", ""},  {"peer-transport-security", "peer-"},
                                  {"socket-options", "socket-"},      {"discovery-config", "discovery-"},
                                  {"discovery-client", "discovery-"}, {"discovery-auth", "discovery-"},
                                  {"discovery-secure", "discovery-"}};

/// Keys of nested maps whose flag is not named "<prefix><key>".
constexpr NamePair kRenamed[] = {{"allowed-hostname", "client-cert-allowed-hostname"},
                                 {"allowed-cn", "client-cert-allowed-cn"},
                                 {"crl-file", "client-crl-file"},
                                 {"peer-allowed-cn", "peer-cert-allowed-cn"},
                                 {"peer-allowed-hostname", "peer-cert-allowed-hostname"},
                                 {"discovery-username", "discovery-user"}};

struct YamlEntry {
  YAML::Node key;
  YAML::Node value;
  bool is_merged = false;  ///< it came from `<<`
};

struct FileSetting {
  Setting setting;
  const Flag* flag = nullptr;
  bool is_merged = false;
  bool is_replaced = false;  ///< its key, or that of its map, is repeated later
};

/// Turns the nested maps of one file into a list. Errors are YAML::Exception, like the parser's.
class Flattener {
 public:
  Flattener(std::string path, std::span<const Flag> flags) : path_(std::move(path)), flags_(flags) {}

  void add_map(const YAML::Node& map, std::string_view prefix, bool is_merged, bool is_replaced) {
    std::vector<YamlEntry> entries;
    collect(map, is_merged, entries);
    for (auto entry = entries.begin(); entry != entries.end(); ++entry) {
      const std::string& key = entry->key.Scalar();
      const auto has_key = [&key](const YamlEntry& other) { return other.key.Scalar() == key; };
      const bool is_dropped = is_replaced || std::any_of(entry + 1, entries.end(), has_key);
      const std::string name = flag_name(prefix, lower_case(key));
      const auto* const section = std::ranges::find(kSections, name, &NamePair::first);
      if (section == std::end(kSections)) {
        refuse_misspelled_section(*entry);
        const Flag* const flag = find_flag(flags_, name);
        const std::string source = path_ + ", line " + std::to_string(entry->key.Mark().line + 1);
        settings_.push_back({{name, text_of(*entry, flag), source}, flag, entry->is_merged, is_dropped});
      } else if (!entry->value.IsNull()) {
        add_map(entry->value, section->second, entry->is_merged, is_dropped);
      }
    }
  }

  [[nodiscard]] const std::vector<FileSetting>& settings() const { return settings_; }

 private:
  static constexpr int kMaxMaps = 1000;  // an anchor may contain itself

  void collect(const YAML::Node& map, bool is_merged, std::vector<YamlEntry>& entries) {
    if (!map.IsMap()) {
      throw YAML::Exception(map.Mark(), "must be a map of flag names to values, as in `name: n1`");
    }
    if (++maps_ > kMaxMaps) {
      throw YAML::Exception(map.Mark(), "more than " + std::to_string(kMaxMaps) + " maps are nested or merged");
    }
    for (const auto& item : map) {
      if (item.first.Scalar() != "<<") {
        entries.push_back({item.first, item.second, is_merged});
      } else if (item.second.IsSequence()) {
        for (std::size_t i = item.second.size(); i > 0; --i) {  // the first map takes precedence
          collect(item.second[i - 1], true, entries);
        }
      } else {
        collect(item.second, true, entries);
      }
    }
  }

  static void refuse_misspelled_section(const YamlEntry& entry) {
    for (const std::string section : {"client-transport-security", "peer-transport-security"}) {
      if (entry.value.IsMap() && is_misspelling(entry.key.Scalar(), section)) {
        throw YAML::Exception(entry.key.Mark(), "there is no section " + entry.key.Scalar() + "; correct it to " +
                                                    section + ", or remove it");
      }
    }
  }

  /// Real files often repeat the prefix, as in `peer-transport-security: {peer-client-cert-auth: true}`.
  static std::string flag_name(std::string_view prefix, const std::string& key) {
    const std::string name = key.starts_with(prefix) ? key : std::string(prefix) + key;
    const auto* const renamed = std::ranges::find(kRenamed, name, &NamePair::first);
    return renamed == std::end(kRenamed) ? name : std::string(renamed->second);
  }

  static std::string text_of(const YamlEntry& entry, const Flag* flag) {
    const YAML::Node& value = entry.value;
    std::vector<std::string> items;
    const auto add = [&](const YAML::Node& item) {
      if (item.IsScalar()) {
        items.push_back(item.Scalar());
      } else if (flag != nullptr && !item.IsNull()) {
        throw YAML::Exception(entry.key.Mark(), entry.key.Scalar() + " must be a value or a list of values");
      }
    };
    if (value.IsSequence()) {
      std::for_each(value.begin(), value.end(), add);
    } else {
      add(value);
    }
    const std::string text = join(items, ",");
    const bool is_duration = flag != nullptr && flag->type == FlagType::duration;
    const std::optional<std::uint64_t> nanoseconds = is_duration ? parse_whole_number(text) : std::nullopt;
    const bool may_be_octal = text.starts_with('0') && is_whole_number(text);
    return nanoseconds && !may_be_octal ? std::to_string(*nanoseconds) + "ns" : text;
  }

  const std::string path_;
  const std::span<const Flag> flags_;
  std::vector<FileSetting> settings_;
  int maps_ = 0;
};

/// Fails if a reader of the file would expect `one` to be in force, and it is not.
Status check_in_force(const FileSetting& one, const std::vector<FileSetting>& all) {
  const Setting& setting = one.setting;
  if (one.flag == nullptr || setting.value.empty()) {
    return {};
  }
  const auto winner = std::ranges::find_if(all, [&one](const FileSetting& other) {
    return other.flag == one.flag && !other.is_replaced && !other.setting.value.empty();
  });
  if (winner != all.end() && winner->setting.value == setting.value) {
    return {};
  }
  if (!one.is_replaced) {
    return fail(ErrorCode::invalid,
                setting.source + ": " + setting.name + " has another value in " + winner->setting.source,
                "keep one of them");
  }
  const bool is_overridden_on_purpose = one.is_merged || (winner != all.end() && !winner->is_merged);
  if (one.flag->is_critical && !is_overridden_on_purpose && !is_default(*one.flag, setting.value)) {
    return fail(
        ErrorCode::invalid,
        setting.source + ": " + setting.name + " would be dropped, because its key or its map is repeated later",
        "write each key once, and `<<` first in its map");
  }
  return {};
}

/// Fails if `one` is a misspelled key of a critical setting that the file lacks. The flag parser does that for the keys
/// that are named like their flags.
Status check_spelling(const FileSetting& one, const std::vector<FileSetting>& all, std::span<const Flag> flags) {
  if (one.flag != nullptr || one.setting.value.empty()) {
    return {};
  }
  for (const auto& [key, name] : kRenamed) {
    const Flag* const meant = find_flag(flags, name);
    const auto sets_it = [meant](const FileSetting& other) {
      return other.flag == meant && !other.setting.value.empty();
    };
    if (meant != nullptr && meant->is_critical && is_misspelling(one.setting.name, key) &&
        std::ranges::none_of(all, sets_it)) {
      return fail(ErrorCode::invalid, one.setting.source + ": there is no setting " + one.setting.name,
                  "correct it to " + std::string(key) + ", or remove it");
    }
  }
  return {};
}

}  // namespace

Result<std::vector<Setting>> read_config_file(const std::string& path, std::span<const Flag> flags) {
  const Result<std::string> text = posix::read_text_file(path);
  if (!text) {
    return fail(ErrorCode::invalid, format_flag("config-file", path) + ": " + text.error().text);
  }
  Flattener file(path, flags);
  try {
    std::vector<YAML::Node> documents = YAML::LoadAll(*text);
    documents.resize(std::max<std::size_t>(documents.size(), 1));
    file.add_map(documents.front(), "", false, false);
    const auto second =
        std::find_if(documents.begin() + 1, documents.end(), [](const auto& one) { return one.IsMap(); });
    if (second != documents.end()) {
      throw YAML::Exception(second->Mark(),
                            "the settings of a second YAML document would be ignored; remove its `---`");
    }
  } catch (const YAML::ParserException& error) {
    return fail(ErrorCode::invalid, path + ", line " + std::to_string(error.mark.line + 1) + ": not YAML: " + error.msg,
                "look for tabs, non-breaking spaces and stray text in this line and the one before");
  } catch (const YAML::Exception& error) {
    const std::string line = error.mark.is_null() ? "" : ", line " + std::to_string(error.mark.line + 1);
    return fail(ErrorCode::invalid, path + line + ": " + error.msg);
  }
  std::vector<Setting> settings;
  for (const FileSetting& one : file.settings()) {
    QUORATE_TRY(check_spelling(one, file.settings(), flags));
    QUORATE_TRY(check_in_force(one, file.settings()));
    const auto has_value = [&one](const FileSetting& other) {
      return other.setting.name == one.setting.name && !other.is_replaced && !other.setting.value.empty();
    };
    // An empty key in another spelling replaces nothing.
    if (!one.is_replaced && (!one.setting.value.empty() || std::ranges::none_of(file.settings(), has_value))) {
      settings.push_back(one.setting);
    }
  }
  return settings;
}

}  // namespace quorate::server
