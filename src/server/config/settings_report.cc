#include "server/config/settings_report.h"

#include <algorithm>
#include <cctype>
#include <vector>

#include "base/quoting.h"

namespace quorate::server {
namespace {

std::string assignment_text(const Setting& setting) { return setting.name + "=" + shown_value(setting); }

// clang-format off
/// The flags whose text is no secret.
constexpr std::string_view kShareableFlags[] = {
    "name", "data-dir", "wal-dir", "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-state",
    "members-file", "consensus", "listen-client-urls", "listen-client-http-urls", "advertise-client-urls",
    "listen-peer-urls", "listen-metrics-urls", "listen-standby-urls", "cipher-suites", "tls-min-version",
    "tls-max-version", "log-level", "log-format", "host-label", "max-cluster-version", "auto-compaction-mode",
    "auto-compaction-retention", "feature-gates", "metrics", "engine", "zookeeper-listen", "zookeeper-secure-listen",
    "zookeeper-admin-listen", "zookeeper-consensus", "zookeeper-reads", "tikv-raw-listen", "tikv-raw-advertise",
    "tikv-txn-listen", "tikv-txn-advertise", "range-zone", "range-host", "client-threads", "election-timeout",
    "disk-reserve-bytes", "phase-1-quorum", "phase-2-quorum", "peer-skip-client-san-verification",
    "distributed-tracing-sampling-rate", "zookeeper-4lw-whitelist"};
/// The same for the products' own settings. An operator chooses their names too, so the others are not even named.
constexpr std::string_view kShareableKeys[] = {
    "tickTime", "initLimit", "syncLimit", "clientPort", "secureClientPort", "maxClientCnxns", "maxCnxns",
    "minSessionTimeout", "maxSessionTimeout", "globalOutstandingLimit", "jute.maxbuffer", "reconfigEnabled",
    "standaloneEnabled", "readonlymode.enabled", "localSessionsEnabled", "extendedTypesEnabled", "enforceQuota",
    "skipACL", "sslQuorum", "admin.enableServer", "audit.enable", "4lw.commands.whitelist", "peerType"};
// clang-format on

std::string shareable_line(const Setting& setting, bool is_allowed) {
  const bool is_shown = setting.value.empty() || (is_allowed && is_plain_text(setting.value));
  return setting.name + "=" + (is_shown ? setting.value : "(omitted)") + "\n";
}

}  // namespace

std::string settings_table(std::span<const Flag> flags, const ParsedFlags& parsed,
                           std::span<const Setting> of_products) {
  const auto line_of = [](const Setting& setting) {
    return terminal_text(assignment_text(setting) + "  # " + (setting.source.empty() ? "default" : setting.source)) +
           "\n";
  };
  std::vector<Setting> settings = effective_settings(flags, parsed);
  std::ranges::stable_partition(settings, [](const Setting& setting) { return setting.source.empty(); });
  return join(settings, "", [&line_of](const Setting& setting) { return "--" + line_of(setting); }) +
         join(of_products, "", line_of);
}

std::string changed_settings(std::span<const Flag> flags, const ParsedFlags& parsed,
                             std::span<const Setting> of_products) {
  std::vector<Setting> settings = effective_settings(flags, parsed);
  std::erase_if(settings, [flags](const Setting& setting) {
    return setting.source.empty() || is_default(*find_flag(flags, setting.name), setting.value);
  });
  settings.insert(settings.end(), of_products.begin(), of_products.end());
  return join(settings, "; ", assignment_text);
}

std::string shareable_settings(std::span<const Flag> flags, const ParsedFlags& parsed,
                               std::span<const Setting> of_products) {
  std::string lines;
  for (const Setting& setting : effective_settings(flags, parsed)) {
    const Flag& flag = *find_flag(flags, setting.name);
    const bool is_free_text = flag.type == FlagType::text && flag.choices.empty();
    lines += shareable_line(setting, !is_free_text || setting.value == flag.default_text ||
                                         std::ranges::contains(kShareableFlags, setting.name));
  }
  for (const Setting& setting : of_products) {
    if (std::ranges::contains(kShareableKeys, setting.name)) {
      lines += shareable_line(setting, true);
    }
  }
  return lines;
}

bool is_plain_text(std::string_view text) {
  constexpr std::string_view kPunctuation = " .,;:'()[]/=%+-_*";
  return std::ranges::all_of(text, [kPunctuation](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || kPunctuation.contains(c);
  });
}

}  // namespace quorate::server
