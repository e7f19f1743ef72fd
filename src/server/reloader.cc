#include "server/reloader.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "net/tls/allowed_names.h"
#include "node/health/file_findings.h"
#include "server/check_files.h"

namespace quorate::server {
namespace {

constexpr const char* kLevelFlag = "log-level";
constexpr const char* kNotReloaded = "the settings were not reloaded; nothing has changed";

/// A member with data ignores these, so a restart would change nothing.
bool is_only_for_first_start(std::string_view flag) { return flag.starts_with("initial-cluster") || flag == "join"; }

bool has_same_authorities(const tls::Settings& one, const tls::Settings& other) {
  return one.trusted_ca_file == other.trusted_ca_file &&
         one.needs_client_certificate() == other.needs_client_certificate();
}

std::string change_text(const Setting& setting, const std::string& before) {
  const auto shown = [](const std::string& value) { return value.empty() ? "(any name)" : value; };
  return setting.name + "=" + shown(setting.value) + ", was " + shown(before);
}

}  // namespace

Reloader::Reloader(const SettingsSource& source, const Program& program, const ServerOptions& options,
                   const std::vector<Setting>& table, EventLog& log)
    : source_(source), program_(program), options_(options), log_(log) {
  for (const Setting& setting : table) {
    in_force_[setting.name] = setting.value;
  }
}

void Reloader::enable() {
  const std::lock_guard lock(mutex_);
  ports_.emplace();
  for (TlsPort& port : tls_ports_of(options_, program_.products)) {
    const auto shares_names = [&port](const TlsPort& other) {
      return other.settings.reloadable_names == port.settings.reloadable_names;
    };
    if (port.settings.reloadable_names != nullptr && std::ranges::none_of(*ports_, shares_names)) {
      ports_->push_back(std::move(port));
    }
  }
}

ReloadOutcome Reloader::reload() {
  const std::lock_guard lock(mutex_);
  if (source_.files().empty()) {
    return ReloadOutcome::no_file;
  }
  // A new log for each reload, because a log suppresses a line that it has just written.
  EventLog report(options_.log.format, "info", log_.outputs());
  const Result<StoredSettings> stored =
      ports_ ? source_.read_for_reload() : fail(ErrorCode::busy, "the member is starting", "try again");
  if (!stored) {
    report.error(kNotReloaded, {{"error", stored.error().text}});
    return ReloadOutcome::refused;
  }
  log_ignored_settings(stored->parsed, program_, report);
  return apply(*stored, report);
}

ReloadOutcome Reloader::apply(const StoredSettings& stored, EventLog& report) {
  std::vector<std::string> reloaded{kLevelFlag};
  for (const bool of_peers : {true, false}) {
    if (const Status replaced = replace_names(stored, of_peers, reloaded); !replaced) {
      report.warn("the allowed names stay as they are until a restart", {{"why", replaced.error().text}});
    }
  }
  std::vector<std::string> changes;
  std::vector<std::string> pending;
  for (const Setting& setting : stored.table) {
    std::string& in_force = in_force_[setting.name];
    if (setting.value == in_force || is_only_for_first_start(setting.name)) {
      continue;
    }
    if (std::ranges::contains(reloaded, setting.name)) {
      changes.push_back(change_text(setting, std::exchange(in_force, setting.value)));
    } else {
      pending.push_back(setting.name);
    }
  }
  log_.set_level(in_force_[kLevelFlag]);
  report.info("reloaded the settings",
              {{"files", join(source_.files(), ", ")}, {"changed", changes.empty() ? "nothing" : join(changes, "; ")}});
  if (!pending.empty()) {
    report.warn("some changed settings need a restart", {{"settings", join(pending, ", ")}});
  }
  return pending.empty() ? ReloadOutcome::applied : ReloadOutcome::needs_restart;
}

Status Reloader::replace_names(const StoredSettings& stored, bool of_peers, std::vector<std::string>& reloaded) {
  std::vector<TlsPort> running = *ports_;
  std::erase_if(running, [of_peers](const TlsPort& port) { return (port.name == health::kPeerPort) != of_peers; });
  std::vector<TlsPort> wanted;
  bool has_change = false;
  for (const TlsPort& port : running) {
    const auto next = std::ranges::find(stored.ports, port.name, &TlsPort::name);
    const tls::Settings next_settings = next == stored.ports.end() ? tls::Settings() : next->settings;
    const tls::AllowedNames names = tls::allowed_names_of(next_settings);
    const bool differs = names != tls::allowed_names_of(port.settings);
    if (differs && !has_same_authorities(port.settings, next_settings)) {
      return fail(ErrorCode::invalid, "the setting for the CA of the " + port.name + " port has changed too");
    }
    has_change = has_change || differs;
    wanted.push_back({.name = port.name, .settings = tls::with_fixed_names(port.settings, names)});
  }
  for (const Product* product : program_.products) {
    if (has_change && !of_peers) {
      QUORATE_TRY(product->check_client_names(options_, wanted));
    }
  }
  for (std::size_t i = 0; i < running.size(); ++i) {
    running[i].settings.reloadable_names->replace(tls::allowed_names_of(wanted[i].settings));
    reloaded.push_back(running[i].name + "-cert-allowed-cn");
    reloaded.push_back(running[i].name + "-cert-allowed-hostname");
  }
  return {};
}

}  // namespace quorate::server
