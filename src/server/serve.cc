#include "server/serve.h"

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <utility>
#include <vector>

#include <unistd.h>

#include "base/quoting.h"
#include "base/text.h"
#include "env/posix/data_directory.h"
#include "env/posix/process_limits.h"
#include "net/tls/allowed_names.h"
#include "server/check_files.h"
#include "server/config/flag_parser.h"
#include "server/config/server_flags.h"
#include "server/config/settings_report.h"
#include "server/logging/crash_report.h"
#include "server/logging/event_log.h"
#include "server/members/other_data.h"
#include "server/process/log_signals.h"
#include "server/process/systemd_notifier.h"
#include "server/reloader.h"
#include "server/settings_source.h"
#include "server/starter.h"

namespace quorate::server {
namespace {

std::atomic<Daemon*> g_daemon{nullptr};  // the daemon that a signal stops

void on_signal(int) {
  if (Daemon* daemon = g_daemon.load(); daemon != nullptr) {
    daemon->stop();
  } else {
    std::_Exit(0);  // no node is running
  }
}

int print_error(const Error& error, int code) {
  std::fprintf(stderr, "quorate: %s\n", join(split(error.text, '\n'), "\n", terminal_text).c_str());
  return code;
}

/// Logs the error at level `fatal`, which scripts watch for, and returns the exit code.
int end_with(const Error& error, EventLog& log) {
  log.write(Level::fatal, "this node is exiting", {{"error", error.text}});
  return print_error(error, 1);
}

void warn_of_settings(std::string_view message, std::string_view what, const std::vector<std::string>& names,
                      EventLog& log) {
  if (!names.empty()) {
    log.warn(message, {{what, join(names, ", ")}});
  }
}

void log_flag_warnings(ParsedFlags parsed, const Program& program, const ClientOptions& clients, EventLog& log) {
  for (const Product* product : program.products) {
    std::ranges::copy(product->without_effect(), std::back_inserter(parsed.without_effect));
  }
  warn_of_settings("some flags have no effect in Quorate", "flags", parsed.without_effect, log);
  log_ignored_settings(parsed, program, log);
  for (const Url& url : clients.advertise_urls) {
    if (url.is_wildcard()) {
      log.warn(
          "clients on other machines cannot connect to an advertised URL",
          {{"url", url.text()}, {"next", "set --advertise-client-urls to this machine's host name or IP address"}});
    }
  }
}

/// Validates the options and fills in defaults. Retries while a host name does not resolve (for as long as etcd does),
/// because in a container a node may start before its name is in DNS.
Status complete_with_retries(const Program& program, ServerOptions& options, EventLog& log) {
  constexpr int kMaxAttempts = 30;
  Status completed = complete_settings(program, options, log);
  for (int i = 1;
       i < kMaxAttempts && !options.is_dry_run && !completed && completed.error().code == ErrorCode::not_found; ++i) {
    log.warn("waiting for a host name to resolve", {{"why", completed.error().text}});
    ::sleep(1);
    completed = complete_settings(program, options, log);
  }
  return completed;
}

/// File errors contain paths relative to the data directory, so this appends the directory. Errors about invalid flags
/// or ports in use are unchanged.
Error with_directory(Error error, const std::string& directory) {
  const bool is_of_files = error.code != ErrorCode::busy && error.code != ErrorCode::invalid;
  if (is_of_files && error.text.find(directory) == std::string::npos) {
    error.text += " (data directory: '" + directory + "')";
  }
  return error;
}

/// Opens a node and runs it. Returns true if the process must open the node again afterwards.
Result<bool> run_node(Starter& starter) {
  Result<std::unique_ptr<Daemon>> daemon = starter.start();
  QUORATE_TRY(daemon);
  g_daemon = daemon->get();
  std::signal(SIGTERM, on_signal);
  std::signal(SIGINT, on_signal);
  std::signal(SIGPIPE, SIG_IGN);
  const Status ended = (*daemon)->run();
  g_daemon = nullptr;
  QUORATE_TRY(ended);
  return Daemon::finish(std::move(*daemon));
}

int serve(const Program& program, const ServerOptions& options, EventLog& log, SystemdNotifier& systemd) {
  report_crashes();
  posix::raise_descriptor_limit();
  // PID 1 ignores signals that have no handler. Install one now, so that SIGTERM can end a slow startup.
  if (::getpid() == 1) {
    std::signal(SIGTERM, [](int) { std::_Exit(0); });
  }
  Starter starter(options, program.products, log, systemd);
  Result<bool> goes_on = true;
  while (goes_on && *goes_on) {
    goes_on = run_node(starter);
  }
  return goes_on ? 0 : end_with(with_directory(goes_on.error(), options.member.data_dir), log);
}

std::vector<Setting> settings_of_products(const Program& program) {
  std::vector<Setting> settings;
  for (const Product* product : program.products) {
    std::ranges::move(product->own_settings(), std::back_inserter(settings));
  }
  return settings;
}

/// Reads what a start would read, and returns what it would do.
Result<std::string> try_start(const Program& program, const ServerOptions& options, EventLog& log) {
  QUORATE_TRY(check_files(options, program.products, log));
  return describe_start(options, program.products);
}

/// Runs --check. Warnings go to stderr, because the log's own files may belong to a running member.
int check(const Program& program, const Flags& flags, const ParsedFlags& parsed, ServerOptions& options) {
  options.is_dry_run = true;
  EventLog log(LogFormat::console, "warn", open_log_outputs({"stderr"}, std::nullopt).value());
  if (const Status completed = complete_with_retries(program, options, log); !completed) {
    return print_error(completed.error(), 2);
  }
  std::printf("%s, commit %s\n%s", version_text().c_str(), std::string(program.commit).c_str(),
              settings_table(flags, parsed, settings_of_products(program)).c_str());
  std::fflush(stdout);
  log_flag_warnings(parsed, program, options.clients, log);
  const Result<std::string> plan = try_start(program, options, log);
  if (!plan) {
    return print_error(plan.error(), 1);
  }
  std::puts(plan->c_str());
  return 0;
}

}  // namespace

std::string version_text() { return "quorate " QUORATE_VERSION; }
std::string version_number() { return QUORATE_VERSION; }

std::vector<Product*> pointers_to(const OwnedProducts& products) {
  std::vector<Product*> pointers;
  std::ranges::transform(products, std::back_inserter(pointers), &std::unique_ptr<Product>::get);
  return pointers;
}

Flags flags_of_program(const Program& program, ServerOptions& options) {
  Flags flags = server_flags(options);
  for (Product* product : program.products) {
    std::ranges::move(product->flags(options), std::back_inserter(flags));
  }
  return flags;
}

Status complete_settings(const Program& program, ServerOptions& options, EventLog& log) {
  if (options.member.data_dir.empty()) {
    set_default_data_dir(options.member, program.data_suffix);
  }
  for (Product* product : program.products) {
    QUORATE_TRY(product->complete(options, log));
  }
  return complete_options(options);
}

void log_ignored_settings(const ParsedFlags& parsed, const Program& program, EventLog& log) {
  warn_of_settings("unknown " + std::string(program.variable_prefix) + "* variables are ignored", "variables",
                   parsed.unknown_variables, log);
  warn_of_settings("unknown keys in the configuration file are ignored", "keys", parsed.unknown_keys, log);
  warn_of_settings("flags are ignored because a configuration file is given", "flags", parsed.overridden, log);
}

int serve_main(const Program& program, std::span<const std::string> arguments) {
  block_log_signals();
  if (std::ranges::find(arguments, "--version") != arguments.end()) {
    std::puts(version_text().c_str());
    return 0;
  }
  ServerOptions options;
  const Flags flags = flags_of_program(program, options);
  SettingsSource source(program, arguments, environ);
  const Result<ParsedFlags> parsed = parse_flags(flags, arguments, source.variables_at_start());
  if (!parsed) {
    return print_error(parsed.error(), 2);
  }
  if (parsed->help || parsed->help_all) {
    const std::string help = std::string(program.help_head) + short_help(flags) + std::string(program.help_foot);
    std::fputs((parsed->help_all ? long_help(flags) : help).c_str(), stdout);
    return 0;
  }
  if (const auto ignored = parsed->overridden_values.find("data-dir"); ignored != parsed->overridden_values.end()) {
    options.member.ignored_data_dir = ignored->second;
  }
  if (parsed->check) {
    return check(program, flags, *parsed, options);
  }
  source.note_start(flags, *parsed);
  options.source = &source;
  tls::make_names_reloadable(options.clients.tls.settings);
  tls::make_names_reloadable(options.peers.tls.settings);
  options.shareable_settings = [&] { return shareable_settings(flags, *parsed, settings_of_products(program)); };
  options.commit = program.commit;
  SystemdNotifier systemd([](const char* name) { return std::getenv(name); });
  const LogOptions& wanted = options.log;
  Result<LogSinks> outputs =
      open_log_outputs(wanted.outputs, wanted.rotates ? std::optional(wanted.rotation) : std::nullopt);
  if (!outputs) {
    return print_error(outputs.error(), 1);
  }
  EventLog log(wanted.format, wanted.level, std::move(*outputs));
  Reloader reloader(source, program, options, effective_settings(flags, *parsed), log);
  const LogSignals signals(wanted.format, log, [&reloader] { return reloader.reload(); });
  if (const Status completed = complete_with_retries(program, options, log); !completed) {
    return print_error(completed.error(), 2);
  }
  reloader.enable();
  log.info("starting Quorate", {{"release", version_number()},
                                {"commit", std::string(program.commit)},
                                {"settings", changed_settings(flags, *parsed, settings_of_products(program))}});
  log_flag_warnings(*parsed, program, options.clients, log);
  return serve(program, options, log, systemd);
}

}  // namespace quorate::server
