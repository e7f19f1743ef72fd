#include "server/settings_source.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/text.h"
#include "env/posix/input/text_file.h"
#include "net/tls/certificate_files.h"
#include "net/tls/credentials.h"
#include "server/check_files.h"
#include "server/config/environment_file.h"
#include "server/starter.h"

namespace quorate::server {
namespace {

bool names_pipe(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_other(path, ignored);
}

/// Also finds a path among options, as in `jwt,priv-key=PATH`.
bool mentions_pipe(const Setting& setting) {
  return std::ranges::any_of(split(setting.value, ','), [](std::string_view item) {
    std::error_code ignored;
    return std::filesystem::is_fifo(item.substr(item.find('=') + 1), ignored);
  });
}

bool is_same_setting(const Setting& one, const Setting& other) {
  return one.name == other.name && one.value == other.value;
}

}  // namespace

SettingsSource::SettingsSource(const Program& program, std::span<const std::string> arguments,
                               const char* const* environment)
    : program_(program), arguments_(arguments), of_process_{std::string(program.variable_prefix)} {
  environment_file_ = read_environment(kFileVariable, environment).values[kFileVariable];
  const Variables in_file = read_variables();
  had_environment_file_ = in_file.file_status || in_file.file_status.error().code != ErrorCode::not_found;
  at_start_ = of_process_ = read_environment(program.variable_prefix, environment);
  for (const auto& [name, value] : in_file.merged.values) {
    if (at_start_.values.try_emplace(name, value).first->second == value) {
      of_process_.values.erase(name);
    }
  }
  is_origin_known_ = in_file.is_known;
}

void SettingsSource::note_start(const Flags& flags, const ParsedFlags& parsed) {
  const auto reads_pipe = [&flags](const auto& given) {
    const bool names_file = given.first == "members-file" || find_flag(flags, given.first)->is_preset;
    return names_file && names_pipe(given.second.value);
  };
  config_file_ = parsed.config_file;
  table_at_start_ = effective_settings(flags, parsed);
  for (const auto& [name, given] : parsed.given) {
    if (find_flag(flags, name)->is_preset) {
      preset_files_.push_back(given.value);
    }
  }
  has_pipe_ =
      names_pipe(environment_file_) || names_pipe(config_file_) || std::ranges::any_of(parsed.given, reads_pipe);
}

std::vector<std::string> SettingsSource::files() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> paths{environment_file_, config_file_};
  std::erase_if(paths, [this](const std::string& path) { return path.empty() || has_pipe_; });
  return paths;
}

std::vector<std::string> SettingsSource::files_of_start() const {
  std::vector<std::string> paths = files();
  if (!has_pipe_) {
    paths.insert(paths.end(), preset_files_.begin(), preset_files_.end());
  }
  return paths;
}

Result<StoredSettings> SettingsSource::read_for_reload() const {
  const Variables variables = read_variables();
  if (variables.file_status || had_environment_file_ || variables.file_status.error().code != ErrorCode::not_found) {
    QUORATE_TRY(variables.file_status);
  }
  if (!is_origin_known_) {
    return fail(ErrorCode::invalid, "'" + environment_file_ + "' was unreadable when the member started",
                "restart the member once");
  }
  return read_with(variables.merged);
}

Result<std::optional<StoredSettings>> SettingsSource::read_for_diagnosis() const {
  if (files_of_start().empty()) {
    return std::nullopt;
  }
  const Variables variables = read_variables();
  if (!variables.is_known) {
    return std::nullopt;
  }
  if (Result<StoredSettings> stored = read_with(variables.merged)) {
    return std::move(*stored);
  }
  // Every user may read the report, and the parser's error may quote a secret.
  return fail(ErrorCode::invalid,
              "the settings in '" + join(files_of_start(), "' or '") + "' are invalid, or name an unusable file");
}

SettingsSource::Variables SettingsSource::read_variables() const {
  if (environment_file_.empty()) {
    return {.merged = of_process_};
  }
  const Result<std::string> text = posix::read_small_file(environment_file_);
  if (!text) {
    return {.merged = of_process_,
            .file_status = std::unexpected(text.error()),
            .is_known = text.error().code == ErrorCode::not_found};
  }
  const EnvironmentFile file = parse_environment_file(*text);
  Variables variables{.merged = of_process_};
  for (const auto& [name, value] : file.values) {
    if (name.starts_with(program_.variable_prefix)) {
      variables.merged.values.try_emplace(name, value);
    }
  }
  if (!file.mistake.empty()) {
    variables.file_status = fail(ErrorCode::invalid, environment_file_ + ", " + file.mistake);
  }
  return variables;
}

Result<StoredSettings> SettingsSource::read_with(const EnvironmentVariables& variables) const {
  ServerOptions options;
  options.is_dry_run = true;
  options.source = this;
  const OwnedProducts products = program_.make_products();
  Program program = program_;
  program.products = pointers_to(products);
  const Flags flags = flags_of_program(program, options);
  Result<ParsedFlags> parsed = parse_flags(flags, arguments_, variables);
  QUORATE_TRY(parsed);
  {
    const std::lock_guard lock(mutex_);
    config_file_ = parsed->config_file;
  }
  std::vector<Setting> table = effective_settings(flags, *parsed);
  EventLog silent(LogFormat::json, "fatal", {});
  // A start waits for a host name that does not resolve.
  const Status completed = complete_settings(program, options, silent);
  if (completed || completed.error().code != ErrorCode::not_found) {
    QUORATE_TRY(completed);
  }
  std::vector<TlsPort> ports = tls_ports_of(options, program.products);
  for (const TlsPort& port : ports) {
    QUORATE_TRY(tls::check_settings(port.settings));
    if (!tls::has_pipe(port.settings)) {
      QUORATE_TRY(check_tls_port(port));
    }
  }
  // The member has started with unchanged settings, so only others are tried, as by `serve --check`.
  if (completed && !std::ranges::equal(table, table_at_start_, is_same_setting) &&
      std::ranges::none_of(table, mentions_pipe)) {
    QUORATE_TRY(check_files(options, program.products, silent));
    QUORATE_TRY(describe_start(options, program.products));
  }
  return StoredSettings{.parsed = std::move(*parsed), .table = std::move(table), .ports = std::move(ports)};
}

}  // namespace quorate::server
