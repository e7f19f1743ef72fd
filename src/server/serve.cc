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

#include "etcd/api/version.h"
#include "etcd/files/restored_folder.h"
#include "server/config/flags.h"
#include "server/logging/event_log.h"
#include "server/members/discovery.h"
#include "server/node.h"
#include "zookeeper/config/config.h"

namespace quorate::server {
namespace {

std::atomic<Node*> g_node{nullptr};  // the node that signals stop

void on_signal(int) {
  if (Node* node = g_node.load(); node != nullptr) {
    node->stop();
  } else {
    std::_Exit(0);  // between two nodes of one process
  }
}

int complain(const Error& error, int code) {
  std::fprintf(stderr, "quorate: %s\n", error.text.c_str());
  return code;
}

/// Scripts that read the log wait for the level `fatal`.
int end_with(const Error& error, EventLog& log) {
  log.write(Level::fatal, "this node ends", {{"error", error.text}});
  return complain(error, 1);
}

/// --NAME-url of each service, and its own flags.
std::vector<FlagSpec> flags_of(std::span<const ExtraService> services) {
  std::vector<FlagSpec> flags;
  for (const ExtraService& service : services) {
    const std::string flag = service.name + "-url";
    const auto set_urls = [flag, name = service.name](ServeOptions& options, std::string_view value) -> Status {
      Result<std::vector<Url>> urls = parse_urls(flag, value);
      if (!urls) {
        return std::unexpected(urls.error());
      }
      options.extra_urls[name] = std::move(*urls);
      return {};
    };
    flags.push_back({.name = flag,
                     .default_text = service.default_url,
                     .meaning = "where clients of the service " + service.name + " connect",
                     .set = set_urls});
    std::ranges::copy(service.flags, std::back_inserter(flags));
  }
  return flags;
}

void log_flag_warnings(const ParsedFlags& parsed, EventLog& log) {
  const auto warn = [&log](std::string_view message, std::string_view what, const std::vector<std::string>& names) {
    std::string list;
    for (const std::string& name : names) {
      list += (list.empty() ? "" : ", ") + name;
    }
    if (!list.empty()) {
      log.warn(message, {{what, list}});
    }
  };
  std::vector<std::string> without_effect = parsed.without_effect;
  if (const std::string gates = parsed.options.features.without_effect(); !gates.empty()) {
    without_effect.push_back("--feature-gates: " + gates);
  }
  warn("flags without effect here", "flags", without_effect);
  warn("unknown ETCD_* variables are ignored", "variables", parsed.unknown_variables);
  warn("unknown keys of the configuration file are ignored", "keys", parsed.unknown_keys);
  warn("ignored, since a configuration file is given", "flags", parsed.overruled);
  warn("settings of ZooKeeper without effect here", "settings", parsed.idle_zookeeper_settings);
  for (const Url& url : parsed.options.advertise_client_urls) {
    if (url.is_wildcard()) {
      log.warn("clients on other machines cannot connect to an advertised URL",
               {{"url", url.text()}, {"next", "--advertise-client-urls with this machine's name or address"}});
    }
  }
}

/// In a container, a node may start before the name server knows its name. etcd waits for the same time.
Status complete_patiently(ServeOptions& options, EventLog& log) {
  constexpr int kMostAttempts = 30;
  const auto complete = [&]() -> Status {
    QUORATE_TRY(discover_members(options, log));
    return complete_options(options);
  };
  Status completed = complete();
  for (int i = 1; i < kMostAttempts && !completed && completed.error().code == ErrorCode::not_found; ++i) {
    log.warn("waiting for a host name", {{"why", completed.error().text}});
    ::sleep(1);
    completed = complete();
  }
  return completed;
}

/// File errors contain names relative to the data directory, so this adds the directory. Errors about wrong flags or
/// used ports do not need it.
Error with_directory(Error error, const std::string& directory) {
  const bool is_of_files = error.code != ErrorCode::busy && error.code != ErrorCode::invalid;
  if (is_of_files && error.text.find(directory) == std::string::npos) {
    error.text += " (data directory: '" + directory + "')";
  }
  return error;
}

/// Opens a node and runs it. Returns true if the process goes on with another one.
Result<bool> run_node(const ServeOptions& options, std::span<const ExtraService> extra, EventLog& log) {
  Result<std::unique_ptr<Node>> node = Node::open(options, extra, log);
  if (!node) {
    return std::unexpected(node.error());
  }
  g_node = node->get();
  std::signal(SIGTERM, on_signal);
  std::signal(SIGINT, on_signal);
  std::signal(SIGPIPE, SIG_IGN);
  const Status ended = (*node)->run();
  g_node = nullptr;
  QUORATE_TRY(ended);
  return Node::finish(std::move(*node));
}

}  // namespace

std::string version_text() { return "quorate " QUORATE_VERSION; }
std::string version_number() { return QUORATE_VERSION; }

std::string etcd_version() { return std::string(etcd::kServerVersion); }

int serve_main(std::span<const std::string> arguments, std::span<const ExtraService> extra,
               std::string_view data_suffix, PageMaker make_page) {
  if (std::ranges::find(arguments, "--version") != arguments.end()) {
    std::puts(version_text().c_str());
    return 0;
  }
  const std::vector<FlagSpec> of_services = flags_of(extra);
  Result<ParsedFlags> parsed = parse_serve_flags(arguments, etcd_variables(environ), of_services);
  if (!parsed) {
    return complain(parsed.error(), 2);
  }
  if (parsed->help || parsed->help_all) {
    std::fputs((parsed->help_all ? serve_help_all(of_services) : serve_help(of_services)).c_str(), stdout);
    return 0;
  }
  if (const std::string& file = parsed->options.zookeeper.kerberos_config; !file.empty()) {
    ::setenv("KRB5_CONFIG", file.c_str(), 1);  // before there are threads that may read the environment
  }
  parsed->options.data_suffix = data_suffix;
  // Kerberos' record of used tickets must survive a restart, and other places may be read-only.
  const ServeOptions& options = parsed->options;
  const std::string notes = options.data_dir.empty() ? options.name + options.data_suffix : options.data_dir;
  ::setenv("KRB5RCACHEDIR", notes.c_str(), 0);
  parsed->options.make_page = std::move(make_page);
  Result<LogSinks> outputs =
      open_log_outputs(parsed->options.log_outputs,
                       parsed->options.rotates_log ? std::optional(parsed->options.log_rotation) : std::nullopt);
  if (!outputs) {
    return complain(outputs.error(), 1);
  }
  EventLog log(parsed->options.log_format, parsed->options.log_level, std::move(*outputs));
  if (Status completed = complete_patiently(parsed->options, log); !completed) {
    return complain(completed.error(), 2);
  }
  if (const Status unused = check_zookeeper_data(parsed->options); !unused) {
    return end_with(unused.error(), log);
  }
  if (const Status made = make_zookeeper_directories(parsed->options.zookeeper); !made) {
    return end_with(made.error(), log);
  }
  log_flag_warnings(*parsed, log);
  const std::string directory = parsed->options.data_dir;
  if (::getpid() == 1) {  // in a container: without a handler the kernel ignores the signal, and opening may take long
    std::signal(SIGTERM, [](int) { std::_Exit(0); });
  }
  const bool has_other_services = !extra.empty() || serves_zookeeper(options) || options.groups > 1;
  if (const Status taken = take_over_restored_folder(options, has_other_services, log); !taken) {
    return end_with(taken.error(), log);
  }
  Result<bool> goes_on = run_node(options, extra, log);
  while (goes_on && *goes_on) {
    goes_on = run_node(options, extra, log);
  }
  return goes_on ? 0 : end_with(with_directory(goes_on.error(), directory), log);
}

}  // namespace quorate::server
