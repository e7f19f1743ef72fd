#include "server/config/options.h"

#include <algorithm>

#include "base/text.h"
#include "consensus/protocols/protocols.h"
#include "env/posix/process_limits.h"
#include "node/memory_plan.h"
#include "server/config/flag_values.h"
#include "server/config/members_file.h"
#include "server/config/url_comparison.h"
#include "server/data/unused_directory.h"

namespace quorate::server {
namespace {

std::vector<Url> local_urls(std::uint16_t port) { return {Url{"http", "localhost", port}}; }

Status check_timing(const ReplicationOptions& options) {
  if (options.heartbeat_ms == 0) {
    return fail(ErrorCode::invalid, "--heartbeat-interval=0: must be at least 1 (milliseconds)");
  }
  if (options.election_ms / 5 < options.heartbeat_ms) {
    return fail(ErrorCode::invalid, format_flag("election-timeout", std::to_string(options.election_ms)) +
                                        " must be at least 5 times --heartbeat-interval=" +
                                        std::to_string(options.heartbeat_ms) + " (milliseconds)");
  }
  if (options.election_ms > 50'000) {
    return fail(ErrorCode::invalid, format_flag("election-timeout", std::to_string(options.election_ms)) +
                                        " is too long: the maximum is 50000 ms");
  }
  return {};
}

Status check_peer_urls(const std::vector<Url>& urls) {
  const auto found = std::ranges::find_if(urls, &Url::is_unix);
  return found == urls.end() ? Status()
                             : fail(ErrorCode::invalid, "peer URL " + found->text() + ": peers connect over TCP only",
                                    "use http://HOST:PORT");
}

/// Fails if a URL requires TLS but no certificate is configured. There is no fallback to plaintext.
Status check_certificate(const std::vector<Url>& urls, const TlsOptions& tls, std::string_view flags) {
  const auto secure = std::ranges::find_if(urls, &Url::is_secure);
  return secure == urls.end() || tls.can_listen()
             ? Status()
             : fail(ErrorCode::invalid, secure->text() + " needs a certificate: " + std::string(flags));
}

Status complete_clients(ClientOptions& clients) {
  if (clients.listen_urls.empty()) {
    clients.listen_urls = local_urls(2379);
  } else if (clients.advertise_urls.empty()) {
    const bool is_any = std::ranges::any_of(clients.listen_urls, &Url::is_wildcard);
    return fail(ErrorCode::invalid,
                "--advertise-client-urls is required when --listen-client-urls is set; clients are given these URLs, "
                "for example --advertise-client-urls=" +
                    (is_any ? "http://HOST:2379, where HOST is this machine's host name or IP address"
                            : urls_text(clients.listen_urls)));
  }
  if (clients.advertise_urls.empty()) {
    clients.advertise_urls = local_urls(2379);
  }
  for (const std::vector<Url>* urls : {&clients.listen_urls, &clients.http_urls, &clients.metrics_urls}) {
    QUORATE_TRY(check_certificate(*urls, clients.tls, "--cert-file and --key-file, or --auto-tls"));
  }
  const tls::Settings& tls = clients.tls.settings;
  if (tls.min_version == "TLS1.3" && tls.max_version == "TLS1.2") {
    return fail(ErrorCode::invalid, "--tls-min-version=TLS1.3 is higher than --tls-max-version=TLS1.2");
  }
  return tls.min_version == "TLS1.3" && !tls.cipher_suites.empty()
             ? fail(ErrorCode::invalid,
                    "--cipher-suites has no effect on TLS 1.3, the only version that --tls-min-version=TLS1.3 allows; "
                    "remove one of the flags")
             : Status();
}

Status check_cluster(const MemberOptions& options) {
  const auto self = std::ranges::find(options.initial_cluster, options.name, &InitialMember::name);
  if (self == options.initial_cluster.end()) {
    const std::string names = join(options.initial_cluster, ", ", &InitialMember::name);
    return fail(ErrorCode::invalid, "--name=" + options.name + " is not in --initial-cluster, which lists " + names,
                "add " + options.name + "=" + urls_text(options.advertise_peer_urls) + " to it or correct --name");
  }
  const std::string both = "--initial-cluster has " + options.name + "=" + urls_text(self->peer_urls) +
                           " but --initial-advertise-peer-urls=" + urls_text(options.advertise_peer_urls);
  const Result<bool> agree = are_same_addresses(self->peer_urls, options.advertise_peer_urls);
  if (!agree) {
    return std::unexpected(agree.error().with_context(both));
  }
  if (!*agree) {
    return fail(ErrorCode::invalid,
                both + "; the two must match: use the same URLs, or URLs that resolve to the same addresses");
  }
  return {};
}

/// Completes the options for --join. The flag is ignored once the member has data, so it can stay in a systemd unit.
Status complete_join(MemberOptions& member) {
  if (member.has_restored_data) {
    member.join.clear();
    return {};
  }
  member.initial_cluster_state = "existing";
  const bool names_only_itself = member.initial_cluster.size() == 1 && !member.server_file && !member.force_new_cluster;
  if (is_bootstrapped(member.data_dir) || names_only_itself) {
    return {};
  }
  return fail(ErrorCode::invalid,
              "--join learns the membership from the cluster; omit --initial-cluster, --zookeeper-config and "
              "--force-new-cluster");
}

}  // namespace

Status complete_options(MemberOptions& member) {
  if (member.data_dir.empty()) {
    member.data_dir = member.name + ".quorate";
  }
  if (member.advertise_peer_urls.empty()) {
    member.advertise_peer_urls = local_urls(2380);
  }
  if (!member.members_file.empty()) {
    QUORATE_TRY(apply_members_file(member));
  }
  if (member.initial_cluster.empty()) {
    member.initial_cluster = {InitialMember{member.name, member.advertise_peer_urls}};
  }
  if (!member.join.empty()) {
    QUORATE_TRY(complete_join(member));
  }
  if (const std::string problem = protocols::validate_name(member.consensus);
      !member.consensus.empty() && !problem.empty()) {
    return bad_value("consensus", member.consensus, problem);
  }
  QUORATE_TRY(check_peer_urls(member.advertise_peer_urls));
  for (const InitialMember& initial : member.initial_cluster) {
    QUORATE_TRY(check_peer_urls(initial.peer_urls));
  }
  return member.has_restored_data || is_bootstrapped(member.data_dir) ? Status() : check_cluster(member);
}

Status complete_options(ServerOptions& options) {
  const auto set_default = [](std::uint64_t& option, std::uint64_t value) { option = option == 0 ? value : option; };
  set_default(options.memory_limit_bytes, posix::cgroup_memory_bytes().value_or(0));
  const node::MemoryPlan plan = node::plan_memory(options.memory_limit_bytes);
  options.clients.uses_free_memory |= options.clients.max_memory_bytes == 0;
  set_default(options.clients.max_memory_bytes, plan.min_client_bytes);
  set_default(options.clients.command_budget.bytes, plan.request_bytes);
  PeerOptions& peers = options.peers;
  if (peers.listen_urls.empty()) {
    peers.listen_urls = local_urls(2380);
  }
  peers.tls.self_signed_years = options.clients.tls.self_signed_years;
  QUORATE_TRY(complete_clients(options.clients));
  QUORATE_TRY(check_timing(options.replication));
  QUORATE_TRY(check_peer_urls(peers.listen_urls));
  QUORATE_TRY(
      check_certificate(peers.listen_urls, peers.tls, "--peer-cert-file and --peer-key-file, or --peer-auto-tls"));
  return complete_options(options.member);
}

}  // namespace quorate::server
