#include "data/migrate_command.h"

#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>

#include <unistd.h>

#include "base/text.h"
#include "cluster/zookeeper_login.h"
#include "codec/field_list.h"
#include "data/live_migration.h"
#include "etcd/follow/membership.h"
#include "etcd/follow/readiness.h"
#include "etcd/follow/take_over.h"
#include "etcd/hosting/standby.h"
#include "follow/follower.h"
#include "follow/peer_port.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"

namespace quorate::follow {
namespace {

struct MigrateFlags {
  std::string from;
  std::string to;
  std::string directory;
  std::string peer_url;
  std::string listen_peer_url;
  client::Security security;
  tls::Settings peer_tls;
  bool skips_san_verification = false;
  std::uint32_t compare_seconds = 60;
  std::uint64_t reserve_bytes = 1U << 30;
  SwitchOptions cutover;
  std::string standby_login;
};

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
      "\nThe switch is interrupted. If the alarm was raised, etcd refuses writes until you repeat this command or "
      "run `abort`.\n";
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, kWarning.data(), kWarning.size());
  std::_Exit(1);
}

Status take_over(const Directory& directory, const SwitchOptions& options) {
  std::signal(SIGINT, warn_and_exit);
  std::signal(SIGTERM, warn_and_exit);
  const Result<client::Socket> socket = directory.connect();
  QUORATE_TRY(socket);
  (void)socket->send_all(codec::encode_message(options, kSwitchFields));
  std::string line;
  for (std::array<char, 1> byte{}; socket->receive(byte) > 0;) {
    if (byte[0] != '\0') {
      line += byte[0];
      continue;
    }
    const auto progress = static_cast<Progress>(line[0]);
    if (progress == Progress::failed) {
      return fail(ErrorCode::invalid, line.substr(1));
    }
    print_line(line.substr(1));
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
    print_format(stdout, "'%s' has no follower that has joined etcd; there is nothing to undo.\n",
                 directory.path().c_str());
    return {};
  }
  etcd.expect_cluster(state->cluster);
  const auto attempt = [&, last = std::string()]() mutable {
    Status done = etcd::follow::give_up(etcd, standby, directory.files());
    if (!done && is_temporary(done.error()) && std::exchange(last, done.error().text) != done.error().text) {
      print_format(stderr, "retrying: %s\n", last.c_str());
    }
    return done;
  };
  if (const Status done = with_retries(attempt); !done) {
    return fail(done.error().code,
                done.error().text + (is_temporary(done.error()) ? ". Start what is stopped, and repeat this" : ""));
  }
  print_format(stdout, "etcd has neither the learner nor its alarm. Stop the standby, and delete its data and '%s'.\n",
               directory.path().c_str());
  if (!state->last_member.empty()) {
    print_line("Add the members that `etcdctl member list` lacks again, with empty data directories.");
  }
  return {};
}

Status cut_over(Directory& directory, const SwitchOptions& options) {
  const Status done = take_over(directory, options);
  if (!done && load_state(directory.files()).value_or(FollowerState()).has_ended) {
    print_line(kSwitchIsComplete);
    return {};
  }
  return done;
}

Status check(const FollowerOptions& options, Directory& directory, const SwitchOptions& wanted) {
  const Result<FollowerState> state = load_state(directory.files());
  QUORATE_TRY(state);
  if (state->may_have_ended || state->is_given_up) {
    return fail(ErrorCode::invalid, "there is nothing left to check", "see `status`");
  }
  EtcdClient etcd(options.etcd, options.peer_security);
  etcd.expect_cluster(state->cluster);
  if (state->cluster == 0) {
    QUORATE_TRY(PeerPort(directory.loop(), options.peer_security).listen(options.listen_url, options.peer_tls));
    QUORATE_TRY(explain_join(etcd, options, directory));
  }
  StandbyClient standby(options.standby, &etcd, options.security);
  const bool has_standby = state->seed_index != 0;
  if (has_standby) {
    const Result<etcd::StandbyStatus> status = standby.status();
    QUORATE_TRY(status);
    QUORATE_TRY(check_before_fence(*status, state->learner));
  }
  const Result<Readiness> readiness = check_readiness(etcd, has_standby ? &standby : nullptr, wanted.removes_quorum);
  QUORATE_TRY(readiness);
  QUORATE_TRY(readiness->verdict(wanted.accepted));
  print_line(has_standby ? "Nothing prevents the switch." : "Repeat the check once the standby runs.");
  return {};
}

/// Fails if the operator must act.
Status print_status(const FollowerOptions& options, Directory& directory) {
  const Result<FollowerState> state = load_state(directory.files());
  QUORATE_TRY(state);
  if (state->has_ended) {
    print_line(kSwitchIsComplete);
    return {};
  }
  if (state->is_given_up) {
    print_line("the migration was aborted");
    return {};
  }
  if (state->cluster == 0) {
    print_line("the migration has not started");
    return {};
  }
  QUORATE_TRY(directory.connect());
  print_line("the follower is running as the learner " + hex(state->learner) +
             (state->seed_index == 0 ? ", and is saving the seed" : ""));
  if (state->seed_index == 0) {
    return {};
  }
  const Result<etcd::StandbyStatus> status = StandbyClient(options.standby, nullptr).status();
  QUORATE_TRY(status);
  if (!status->is_active()) {
    return fail(ErrorCode::busy, "the standby has ended", "run `cutover` to test its client URLs");
  }
  std::vector<health::Finding> findings;
  etcd::add_standby_findings(*status, directory.loop().wall(), findings);
  print_line(quorate::join(findings, "\n", &health::Finding::headline));
  return findings.size() == 1 ? Status() : fail(ErrorCode::busy, findings[1].advice);
}

Result<FollowerOptions> options_of(const MigrateFlags& flags, bool needs_peer_url) {
  const auto from = parse_endpoints("--from", flags.from, flags.security);
  QUORATE_TRY(from);
  client::Security standby_security = flags.security;
  standby_security.operator_login = flags.standby_login;  // etcd must not get it
  const auto to = parse_endpoints("--to", flags.to, standby_security);
  QUORATE_TRY(to);
  const tls::Settings& peer = flags.peer_tls;
  const bool has_client_certificate = !peer.client_cert_file.empty();
  FollowerOptions options{
      .etcd = *from,
      .standby = *to,
      .security = flags.security,
      .peer_security = {.ca_file = peer.trusted_ca_file,
                        .cert_file = has_client_certificate ? peer.client_cert_file : peer.cert_file,
                        .key_file = has_client_certificate ? peer.client_key_file : peer.key_file},
      .peer_tls = peer,
      .spool = {.reserve_bytes = flags.reserve_bytes},
      .compare_interval = std::chrono::seconds(flags.compare_seconds)};
  options.peer_tls.check_client_address = !flags.skips_san_verification;
  if (needs_peer_url) {
    if (flags.peer_url.empty()) {
      return fail(ErrorCode::invalid, "--peer-url is required");
    }
    const Result<server::Url> peer_url = server::parse_url("peer-url", flags.peer_url);
    QUORATE_TRY(peer_url);
    const auto listen_url =
        flags.listen_peer_url.empty() ? peer_url : server::parse_url("listen-peer-url", flags.listen_peer_url);
    QUORATE_TRY(listen_url);
    if (listen_url->scheme != peer_url->scheme) {
      return fail(ErrorCode::invalid, "--listen-peer-url and --peer-url must have the same scheme");
    }
    options.peer_url = *peer_url;
    options.listen_url = *listen_url;
  }
  return options;
}

Status run_verb(const std::string& verb, const MigrateFlags& flags) {
  std::signal(SIGPIPE, SIG_IGN);
  const bool may_be_new = verb == "check" || verb == "start";
  const Result<FollowerOptions> options = verb == "cutover" ? FollowerOptions() : options_of(flags, may_be_new);
  QUORATE_TRY(options);
  Result<Directory> directory = Directory::open(flags.directory, /*creates=*/may_be_new);
  QUORATE_TRY(directory);
  if (verb == "check") {
    return check(*options, *directory, flags.cutover);
  }
  if (verb == "start") {
    return run_follower(*options, *directory);
  }
  if (verb == "status") {
    return print_status(*options, *directory);
  }
  if (verb == "cutover") {
    return cut_over(*directory, flags.cutover);
  }
  return give_up(*options, *directory);
}

void add_common_flags(CLI::App& command, MigrateFlags& flags) {
  const auto add = [&](const std::string& name, auto& value, const std::string& type, const std::string& description) {
    return command.add_option(name, value, description)->type_name(type);
  };
  const auto add_list = [&](const std::string& name, std::vector<std::string>& value, const std::string& description) {
    add(name, value, "NAMES", description)->delimiter(',')->allow_extra_args(false);
  };
  add("--follower-dir", flags.directory, "DIR", "the follower's own directory, for its spool and the seed")->required();
  add("--from", flags.from, "ENDPOINTS", "the client endpoints of all of etcd's members");
  add("--to", flags.to, "ENDPOINTS", "the --listen-standby-urls of the standby's members");
  add("--peer-url", flags.peer_url, "URL", "the URL at which etcd's members reach the follower");
  add("--listen-peer-url", flags.listen_peer_url, "URL", "the URL to listen on (default: --peer-url)");
  tls::Settings& peer = flags.peer_tls;
  add("--peer-cert-file", peer.cert_file, "FILE", "a peer certificate that etcd accepts (PEM)");
  add("--peer-key-file", peer.key_file, "FILE", "private key for --peer-cert-file");
  add("--peer-client-cert-file", peer.client_cert_file, "FILE", "another certificate for outgoing peer connections");
  add("--peer-client-key-file", peer.client_key_file, "FILE", "private key for --peer-client-cert-file");
  add("--peer-trusted-ca-file", peer.trusted_ca_file, "FILE", "the CA of etcd's peer certificates");
  add("--peer-crl-file", peer.crl_file, "FILE", "certificate revocation list for peers (PEM or DER)");
  add_list("--peer-cert-allowed-cn", peer.allowed_cns, "common names allowed in peer certificates");
  add_list("--peer-cert-allowed-hostname", peer.allowed_hostnames, "host names allowed in peer certificates");
  command.add_flag("--peer-skip-client-san-verification", flags.skips_san_verification,
                   "accept any certificate signed by the peer CA");
  add("--compare-interval", flags.compare_seconds, "SECONDS", "time between comparisons")
      ->capture_default_str()
      ->transform(whole_seconds())
      ->check(CLI::Range(1, 1'000'000).description(""));
  add("--disk-reserve-bytes", flags.reserve_bytes, "BYTES", "stop receiving while less of the disk is free")
      ->capture_default_str()
      ->transform(byte_size());
  add_security_flags(command, flags.security);
  add_zookeeper_login_flags(command, flags.standby_login);
}

void add_verbs(CLI::App& command, SwitchOptions& options) {
  command.require_subcommand(1)->fallthrough();
  CLI::App* checks =
      command.add_subcommand("check", "find what would prevent the start or the switch; changes nothing");
  command.add_subcommand("start",
                         "run the follower: join etcd as a learner, save the seed, and keep the standby current");
  command.add_subcommand("status", "show the lag and the last comparison; exits with 1 if you must act");
  CLI::App* cutover = command.add_subcommand("cutover", "switch from etcd to the standby; needs only --follower-dir");
  command.add_subcommand("abort", "stop the follower, remove its learner from etcd, and disarm its alarm");
  for (CLI::App* verb : {checks, cutover}) {
    verb->add_option("--accept", options.accepted, "go on despite the findings with these names")
        ->type_name("NAMES")
        ->delimiter(',')
        ->check(CLI::IsMember(std::vector<std::string>(kAcceptable.begin(), kAcceptable.end())).description(""));
    verb->add_option_function<std::string>(
            "--fence", [&options](const std::string& fence) { options.removes_quorum = fence == "quorum"; },
            "take etcd's quorum away, or leave its members as they are and wait until you have stopped them")
        ->default_str("quorum")
        ->check(CLI::IsMember({"quorum", "stop"}));
  }
  cutover
      ->add_option("--restart-wait", options.restart_wait_seconds, "how long a stopped etcd is watched for a restart")
      ->type_name("SECONDS")
      ->capture_default_str()
      ->transform(whole_seconds())
      ->check(CLI::Range(0, 3600).description(""));
  cutover->add_flag("--assume-stopped", options.assumes_stopped,
                    "count an etcd member as stopped if its host is unreachable");
}

}  // namespace

int migrate_command(std::span<const std::string> args) {
  MigrateFlags flags;
  CLI::App app("migrate from a running system", "quorate migrate");
  app.require_subcommand(1);
  CLI::App& etcd = *app.add_subcommand("etcd", "keep a standby of a running etcd, and switch the clients over to it");
  add_common_flags(etcd, flags);
  add_verbs(etcd, flags.cutover);
  const CommandAction migrate_zookeeper = add_zookeeper_migration(app);
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  if (!etcd.parsed()) {
    return migrate_zookeeper();
  }
  const Status done = run_verb(etcd.get_subcommands().front()->get_name(), flags);
  if (!done) {
    print_format(stderr, "quorate migrate: %s\n", done.error().text.c_str());
  }
  return done ? 0 : 1;
}

}  // namespace quorate::follow
