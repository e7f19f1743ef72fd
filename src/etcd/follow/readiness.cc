#include "etcd/follow/readiness.h"

#include <algorithm>
#include <set>

#include "env/address.h"
#include "etcd/follow/etcd_version.h"
#include "etcd/follow/quorum_fence.h"

namespace quorate::etcd::follow {
namespace {

using Findings = std::vector<Readiness::Finding>;
using UrlServer = StandbyCluster::ClientUrl::Server;

std::string_view port_of(std::string_view url) { return env::port_of(env::without_scheme(url)); }

/// False if a listener cannot serve the advertised URL without a proxy. Host names are not resolved.
bool may_serve(std::string_view listener, std::string_view advertised) {
  const std::string_view own = env::host_of(env::without_scheme(listener));
  const std::string_view other = env::host_of(env::without_scheme(advertised));
  const auto is_specific = [](std::string_view host) { return env::is_ip(host) && !env::is_wildcard(host); };
  if (port_of(listener) != port_of(advertised) || is_https(listener) != is_https(advertised)) {
    return false;
  }
  return !is_specific(own) || !is_specific(other) || env::ip_bytes(own) == env::ip_bytes(other);
}

void check_etcd(const EtcdSetup& etcd, Findings& findings) {
  const EtcdVersion version(etcd.version);
  for (const std::string& endpoint : etcd.unchecked_endpoints) {
    findings.push_back(
        {"unchecked",
         "etcd at " + endpoint +
             " did not answer /v2/keys/ or /debug/vars; it may be down, or have --listen-client-http-urls. Check that "
             "it has no v2 keys, and runs without --force-new-cluster"});
  }
  if (etcd.may_have_v2_keys) {
    findings.push_back({"v2-data",
                        "etcd may have keys of the v2 API, which Quorate neither copies nor serves. Move their clients "
                        "to v3, and delete the keys"});
  }
  if (etcd.has_auth && !version.authorizes_under_alarms()) {
    findings.push_back(
        {"auth-bypass", "while the switch's alarm is up, any client can disable authentication in etcd " +
                            etcd.version +
                            " and read its keys. Upgrade to 3.6, or block untrusted clients until etcd is stopped"});
  }
  if (etcd.has_auth && !version.authorizes_all_calls()) {
    findings.push_back(
        {"stricter-rights", "unlike etcd " + etcd.version +
                                ", Quorate requires a login for MemberList, Status, Alarm and the lease calls, and "
                                "root for Compact. Check your clients; Patroni may need `use_proxies: true`"});
  }
}

Status check_voters(Etcd& etcd, Findings& findings) {
  const Result<Etcd::LocalStatus> leader = connect_to_leader(etcd);
  QUORATE_TRY(leader);
  const auto runs = [&](const std::string& url) { return etcd.probe(url) == Etcd::Process::running; };
  for (const Etcd::Member& member : leader->members) {
    if (!member.is_learner && std::ranges::none_of(member.peer_urls, runs)) {
      findings.push_back({"etcd-member", "etcd's member at " + quorate::join(member.peer_urls, ",") +
                                             " does not respond. Start it, remove it, or use --fence stop"});
    }
  }
  return {};
}

void check_addresses(const StandbyCluster::Member& member, Readiness& readiness) {
  const auto add = [&](std::string_view name, const std::string& text) {
    readiness.findings.push_back({name, "member " + member.name + " " + text});
  };
  for (const std::string& error : member.errors) {
    add("listen-url", "cannot listen at " + error + ". Correct its flags, and restart it");
  }
  std::set<std::string_view> etcd_ports;
  for (const auto& [url, server, certificate_error] : member.client_urls) {
    const auto serves_url = [&](const std::string& own) { return may_serve(own, url); };
    std::string problem;
    if (server == UrlServer::other) {
      problem = "another program listens";
    } else if (server == UrlServer::unreachable) {
      problem = "the follower cannot connect";
    } else if (std::ranges::none_of(member.listen_urls, serves_url)) {
      problem = "it does not listen";
    }
    if (!problem.empty()) {
      add("client-url", "advertises " + url + ", where " + problem + ". Correct --advertise-client-urls");
    }
    if (!certificate_error.empty()) {
      add("certificate", "may be refused by clients of " + url + ": " + certificate_error + ". Check --cert-file");
    }
    if (server == UrlServer::etcd) {
      etcd_ports.insert(port_of(url));
    }
  }
  for (const std::string& url : member.busy_urls) {
    if (!etcd_ports.contains(port_of(url))) {
      add("address-in-use", "needs " + url + ", which is in use. Unless etcd has it, free it or choose another");
    }
  }
  readiness.shares_addresses = readiness.shares_addresses || !etcd_ports.empty() || !member.busy_urls.empty();
}

void check_member(const StandbyCluster::Member& member, const EtcdSetup& etcd, Findings& findings) {
  const std::string name = "member " + member.name;
  if (!member.error.empty()) {
    findings.push_back(
        {"standby-member", name + " is not ready: " + member.error + ". All members of the standby must run"});
    return;
  }
  const bool lacks_tls = etcd.needs_tls && member.accepts_plaintext;
  const bool lacks_client_check = etcd.needs_client_certificate && !member.needs_client_certificate;
  if (lacks_tls || lacks_client_check) {
    findings.push_back({"weaker-tls", name + " accepts clients without TLS or without a certificate, but etcd does "
                                             "not. Give it https URLs and etcd's TLS flags"});
  }
  if (member.free_bytes <= member.data_bytes / 4) {
    findings.push_back({"space", name + " has " + std::to_string(member.data_bytes) +
                                     " bytes of data, and space for only " + std::to_string(member.free_bytes) +
                                     " more. Raise --quota-backend-bytes, or enlarge its disk"});
  }
}

}  // namespace

Status check_standby(const StandbyStatus& status, std::uint64_t learner) {
  if (status.learner != learner || status.phase == store::StandbyState::Phase::abandoned) {
    return fail(ErrorCode::invalid, "the standby was given up, or was not imported from this follower's seed");
  }
  return status.difference.empty() ? Status() : fail(ErrorCode::invalid, "the standby differs: " + status.difference);
}

Status check_before_fence(const StandbyStatus& status, std::uint64_t learner) {
  if (status.is_over_quota) {
    return fail(ErrorCode::invalid, "the data exceeds the standby's --quota-backend-bytes");
  }
  if (!status.alarms.empty() && status.fence_index == 0) {
    return fail(ErrorCode::invalid, "etcd has an active alarm", "see `etcdctl alarm list`");
  }
  return check_standby(status, learner);
}

Readiness::Finding supervisor_finding() {
  return {"supervisor",
          "you will have to stop etcd, and it must never start again. First keep systemd, Docker or the kubelet from "
          "restarting it, also after a reboot"};
}

Status Readiness::verdict(const std::vector<std::string>& accepted) const {
  std::string lines;
  for (const Finding& finding : findings) {
    const std::string name(finding.name);
    if (const bool is_acceptable = std::ranges::count(kAcceptable, name) != 0;
        !is_acceptable || std::ranges::count(accepted, name) == 0) {
      lines += "\n- " + name + ": " + finding.text + (is_acceptable ? ". To go on, add --accept " + name : "");
    }
  }
  return lines.empty() ? Status() : fail(ErrorCode::invalid, "these findings prevent the switch:" + lines);
}

Result<Readiness> check_readiness(Etcd& etcd, StandbyCluster* standby, bool removes_quorum) {
  Readiness readiness;
  const Result<EtcdSetup> setup = etcd.setup();
  QUORATE_TRY(setup);
  check_etcd(*setup, readiness.findings);
  if (standby == nullptr) {
    return readiness;
  }
  const Result<std::vector<StandbyCluster::Member>> members = standby->members(/*probes_urls=*/true);
  QUORATE_TRY(members);
  for (const StandbyCluster::Member& member : *members) {
    check_member(member, *setup, readiness.findings);
    check_addresses(member, readiness);
  }
  if (removes_quorum) {
    QUORATE_TRY(check_voters(etcd, readiness.findings));
  }
  if (!removes_quorum || readiness.shares_addresses) {
    readiness.findings.push_back(supervisor_finding());
  }
  return readiness;
}

}  // namespace quorate::etcd::follow
