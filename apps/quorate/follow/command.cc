#include "follow/command.h"

#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>

#include <unistd.h>

#include "base/text.h"
#include "etcd/follow/membership.h"
#include "follow/follower.h"
#include "server/command_line/command_line.h"

namespace quorate::follow {
namespace {

/// Each call gives a separate login, because a token is valid in only one cluster.
Result<std::vector<client::Endpoint>> parse_endpoints(std::string_view flag, std::string_view list,
                                                      client::Security security) {
  security.login = security.login == nullptr ? nullptr : security.login->without_token();
  std::vector<client::Endpoint> endpoints;
  for (const std::string_view text : split_items(list)) {
    const Result<client::Endpoint> endpoint = client::Endpoint::parse(text, security);
    QUORATE_TRY(endpoint);
    endpoints.push_back(*endpoint);
  }
  if (endpoints.empty()) {
    return fail(ErrorCode::invalid, std::string(flag) + " is required");
  }
  return endpoints;
}

void warn_and_exit(int /*signal*/) {
  constexpr std::string_view kWarning =
      "\nThe switch is interrupted. If step 1 has begun, etcd refuses writes until you repeat this command or "
      "cancel.\n";
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, kWarning.data(), kWarning.size());
  std::_Exit(1);
}

Status take_over(const Directory& directory, bool assumes_stopped) {
  std::signal(SIGINT, warn_and_exit);
  std::signal(SIGTERM, warn_and_exit);
  const Result<client::Socket> socket = directory.connect();
  QUORATE_TRY(socket);
  const Request request = assumes_stopped ? Request::take_over_assuming_stopped : Request::take_over;
  (void)socket->send_all(std::string(1, static_cast<char>(request)));
  std::string line;
  for (std::array<char, 1> byte{}; socket->receive(byte) > 0;) {
    if (byte[0] != '\n') {
      line += byte[0];
      continue;
    }
    const auto progress = static_cast<Progress>(line[0]);
    if (progress == Progress::failed) {
      return fail(ErrorCode::invalid, line.substr(1));
    }
    std::puts(line.c_str() + 1);
    std::fflush(stdout);
    if (progress == Progress::done) {
      return {};
    }
    line.clear();
  }
  return fail(ErrorCode::io, "the follower has exited. Start it again, then repeat this command to continue");
}

Status give_up(const FollowerOptions& options, Directory& directory) {
  EtcdClient etcd(options.etcd, options.peer_security);
  StandbyClient standby(options.standby, nullptr);
  QUORATE_TRY(directory.lock(/*stops_owner=*/true));
  const Result<FollowerState> state = load_state(directory.files());
  QUORATE_TRY(state);
  if (state->cluster == 0) {
    std::printf("'%s' has no follower that has joined etcd; there is nothing to undo.\n", directory.path().c_str());
    return {};
  }
  etcd.expect_cluster(state->cluster);
  if (const Status done = with_retries([&] { return etcd::follow::give_up(etcd, standby, directory.files()); });
      !done) {
    return fail(done.error().code,
                done.error().text + (is_temporary(done.error()) ? ". Start what is stopped, and repeat this" : ""));
  }
  std::printf("etcd has neither the learner nor its alarm. Stop the standby, and delete its data and '%s'.\n",
              directory.path().c_str());
  return {};
}

}  // namespace

void add_follow_flags(CLI::App& command, FollowFlags& flags) {
  command.option_defaults()->group("Flags to follow a running etcd");
  CLI::Option* directory =
      command.add_option("--follower-dir", flags.directory, "the follower's own directory, for its spool and the seed")
          ->type_name("DIR");
  const auto add = [&](const std::string& name, auto& value, const std::string& type, const std::string& description) {
    return command.add_option(name, value, description)->type_name(type)->needs(directory);
  };
  add("--from", flags.from, "ENDPOINTS", "etcd's client endpoints: join it as a learner, and keep a standby current");
  add("--to", flags.to, "ENDPOINTS", "the --listen-standby-urls of the standby's members");
  add("--peer-url", flags.peer_url, "URL", "the URL at which etcd's members reach the follower");
  add("--listen-peer-url", flags.listen_peer_url, "URL", "the URL to listen on (default: --peer-url)");
  add("--peer-cert-file", flags.peer_security.cert_file, "FILE", "a peer certificate that etcd accepts (PEM)");
  add("--peer-key-file", flags.peer_security.key_file, "FILE", "private key for --peer-cert-file");
  add("--peer-trusted-ca-file", flags.peer_security.ca_file, "FILE", "the CA of etcd's peer certificates");
  add("--compare-interval", flags.compare_seconds, "SECONDS", "time between comparisons")
      ->capture_default_str()
      ->check(CLI::Range(1, 1'000'000).description(""));
  add("--disk-reserve-bytes", flags.reserve_bytes, "BYTES", "stop receiving while less of the disk is free")
      ->capture_default_str()
      ->check(whole_number());
  CLI::Option* dry_run =
      command.add_flag("--dry-run", flags.is_dry_run, "only check, and say what would change")->needs(directory);
  CLI::Option* take_over =
      command.add_flag("--take-over", flags.takes_over, "tell the running follower to switch from etcd to the standby")
          ->needs(directory)
          ->excludes(dry_run);
  command
      .add_flag("--assume-stopped", flags.assumes_stopped, "count an etcd member as stopped if its host is unreachable")
      ->needs(take_over);
  command
      .add_flag("--give-up", flags.gives_up, "stop the follower, remove its learner from etcd, and disarm its alarm")
      ->needs(directory)
      ->excludes(dry_run, take_over);
  add_security_flags(command, flags.security);
}

Status run_follow_command(const FollowFlags& flags) {
  std::signal(SIGPIPE, SIG_IGN);
  if (flags.takes_over) {
    Result<Directory> directory = Directory::open(flags.directory, /*creates=*/false);
    QUORATE_TRY(directory);
    const Status done = take_over(*directory, flags.assumes_stopped);
    if (!done && load_state(directory->files()).value_or(FollowerState()).has_ended) {
      std::puts(std::string(kSwitchIsComplete).c_str());
      return {};
    }
    return done;
  }
  const auto from = parse_endpoints("--from", flags.from, flags.security);
  QUORATE_TRY(from);
  const auto to = parse_endpoints("--to", flags.to, flags.security);
  QUORATE_TRY(to);
  FollowerOptions options{.etcd = *from,
                          .standby = *to,
                          .peer_security = flags.peer_security,
                          .spool = {.reserve_bytes = flags.reserve_bytes},
                          .compare_interval = std::chrono::seconds(flags.compare_seconds),
                          .is_dry_run = flags.is_dry_run};
  if (!flags.gives_up) {
    if (flags.peer_url.empty()) {
      return fail(ErrorCode::invalid, "--peer-url is required");
    }
    const Result<server::Url> peer_url = server::parse_url("peer-url", flags.peer_url);
    QUORATE_TRY(peer_url);
    const auto listen_url =
        flags.listen_peer_url.empty() ? peer_url : server::parse_url("listen-peer-url", flags.listen_peer_url);
    QUORATE_TRY(listen_url);
    options.peer_url = *peer_url;
    options.listen_url = *listen_url;
  }
  Result<Directory> directory = Directory::open(flags.directory, /*creates=*/!flags.gives_up);
  QUORATE_TRY(directory);
  return flags.gives_up ? give_up(options, *directory) : run_follower(options, *directory);
}

}  // namespace quorate::follow
