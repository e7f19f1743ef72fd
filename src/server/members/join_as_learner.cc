#include "server/members/join_as_learner.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/text.h"
#include "codec/field_list.h"
#include "codec/field_writer.h"
#include "net/client/failover_client.h"
#include "server/members/peer_queries.h"

namespace quorate::server {
namespace {

// The pause and the timeout double with each attempt. So a dead endpoint costs little time, and a busy cluster gets
// more time and fewer requests.
constexpr auto kFirstPause = std::chrono::milliseconds(500);
constexpr int kFirstDescribeTimeoutMs = 2000;
constexpr int kMaxDoublings = 3;
constexpr auto kRepeatReasonAfter = std::chrono::minutes(1);
/// Each attempt asks only this many peer ports. Otherwise many nodes that join at once would overload the cluster.
constexpr std::size_t kMaxQueriedPeers = 5;
constexpr int kAdditionTimeoutMs = 10'000;

constexpr std::uint32_t kAddedUrlsField = 1;  // of quorate.v1.AddLearnerRequest
constexpr std::uint32_t kUpdatedIdField = 1;  // of etcdserverpb.MemberUpdateRequest
constexpr std::uint32_t kUpdatedUrlsField = 2;

/// A quorate.v1.MemberDescription.
struct DescribedMember {
  NodeId id;
  std::string name;  ///< empty if the member has never started
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
};
constexpr auto kDescribedMemberFields = [](auto& field, auto& member) {
  field.in_order(member.id, member.name, member.peer_urls, member.client_urls);
};

std::vector<DescribedMember> read_described_members(ByteView describe_response) {
  std::vector<DescribedMember> members;
  (void)codec::decode_into(describe_response, members,
                           [](auto& field, auto& all) { field(6, all, kDescribedMemberFields); });
  return members;
}

std::string variable_or(const char* name, const std::string& otherwise) {
  const char* const value = std::getenv(name);
  return value == nullptr ? otherwise : value;
}

/// The TLS settings and login for --join, from the ETCDCTL_* variables. For https:// endpoints, the certificate files
/// default to those of this node's client port.
client::Security security_to_join(const ServerOptions& server) {
  const bool is_secure =
      std::ranges::any_of(server.member.join, [](const std::string& one) { return one.starts_with("https://"); });
  const tls::Settings own = is_secure ? server.clients.tls.settings : tls::Settings();
  const bool shows_certificate = !own.trusted_ca_file.empty();
  client::Security security{.ca_file = variable_or("ETCDCTL_CACERT", own.trusted_ca_file),
                            .cert_file = variable_or("ETCDCTL_CERT", shows_certificate ? own.cert_file : ""),
                            .key_file = variable_or("ETCDCTL_KEY", shows_certificate ? own.key_file : ""),
                            .insecure_transport = !is_secure,
                            .skip_verify = variable_or("ETCDCTL_INSECURE_SKIP_TLS_VERIFY", "") == "true"};
  security.operator_login = variable_or("QUORATE_ZOOKEEPER_LOGIN", server.member.operator_login);
  if (const std::string user = variable_or("ETCDCTL_USER", ""); !user.empty()) {
    const std::size_t colon = user.find(':');
    security.login = std::make_shared<client::Login>(
        user.substr(0, colon),
        variable_or("ETCDCTL_PASSWORD", colon == std::string::npos ? "" : user.substr(colon + 1)));
  }
  return security;
}

class SelfJoin {
 public:
  SelfJoin(const ServerOptions& server, NodeId earlier)
      : server_(server),
        own_(server.member),
        earlier_(earlier),
        security_(security_to_join(server)),
        members_(own_.join, security_, {}) {}

  /// Makes one attempt to join. The caller should retry after ErrorCode::io and ErrorCode::busy.
  [[nodiscard]] Result<ClusterIdentity> attempt(int describe_timeout_ms) {
    describe_timeout_ms_ = describe_timeout_ms;
    Result<ClusterIdentity> identity = fetch_identity();
    if (identity && identity->self.is_none()) {
      QUORATE_TRY(change("/quorate.v1.Membership/AddLearner", with_own_urls({}, kAddedUrlsField)));
      identity = fetch_identity();
    }
    QUORATE_TRY(identity);
    if (identity->self.is_none()) {
      return fail(ErrorCode::busy, "the members have not learned of the new member yet");
    }
    // The members may have reported this node's addition before it was committed, and a new leader could still drop it.
    // So send an update with the same URLs: once that commits, so has the addition.
    QUORATE_TRY(
        change("/etcdserverpb.Cluster/MemberUpdate",
               with_own_urls(codec::FieldWriter().number(kUpdatedIdField, identity->self.value()), kUpdatedUrlsField)));
    return identity;
  }

 private:
  [[nodiscard]] std::string with_own_urls(codec::FieldWriter request, std::uint32_t field) const {
    for (const Url& url : own_.advertise_peer_urls) {
      request.bytes(field, url.text());
    }
    return request.take();
  }

  /// Tries the endpoints in order until `accepts` returns true for a response. Later calls try that endpoint first.
  template <class Accepts>
  [[nodiscard]] Status call(std::string_view path, const std::string& request, int timeout_ms, Accepts accepts) {
    members_.set_limits({.connect_timeout_ms = timeout_ms});
    std::vector<std::string> failures;
    Status denial;
    const bool has_ended = members_.try_each([&](const std::string& endpoint) {
      const Result<std::string> response = members_.call(endpoint, path, request);
      if (response && accepts(*response)) {
        return true;
      }
      if (!response && response.error().lacks_rights()) {
        denial = fail(ErrorCode::invalid, "--join requires the root role, as in ETCDCTL_USER=root:PASSWORD; " +
                                              response.error().without_advice());
        return true;
      }
      failures.push_back(response ? endpoint + " is not ready" : response.error().without_advice());
      return false;
    });
    members_.disconnect_all();  // the next call may come after a long pause
    if (!has_ended) {
      return fail(ErrorCode::io, join(failures, "; "));
    }
    return denial;
  }

  /// Sends an AddLearner or MemberUpdate request. Both are safe to retry: the cluster rejects a second member with the
  /// same peer URLs.
  [[nodiscard]] Status change(std::string_view path, const std::string& request) {
    return call(path, request, kAdditionTimeoutMs, [](const std::string&) { return true; });
  }

  /// Fetches the cluster's identity from the members' peer ports. This runs before the node asks to be added, so that a
  /// node that cannot reach those ports does not leave an unusable member in the cluster.
  [[nodiscard]] Result<ClusterIdentity> fetch_identity() {
    std::vector<DescribedMember> members;
    const Status described =
        call("/quorate.v1.Membership/Describe", "", describe_timeout_ms_, [&members](const std::string& response) {
          members = read_described_members(response);
          return !members.empty();
        });
    if (!described && described.error().code == ErrorCode::io) {
      return fail(ErrorCode::io, described.error().text,
                  "--join needs the client address of a running member, not its peer port");
    }
    QUORATE_TRY(described);
    // Never fall back from https to http, because the calls may carry a password.
    const std::string_view scheme = security_.insecure_transport ? "http" : "https";
    std::vector<std::string> addresses;
    for (const DescribedMember& member : members) {
      if (member.name.empty() || member.id == earlier_ || member.peer_urls.empty()) {
        continue;
      }
      QUORATE_TRY(check_is_other(member));
      addresses.push_back(group::address_of({member.id, member.peer_urls.front()}));
      // Add this member's URLs as fallbacks: the given endpoint may be a learner, which refuses some calls.
      for (const std::string& url : member.client_urls) {
        if (url.starts_with(scheme)) {
          members_.add_endpoint(url);
        }
      }
    }
    if (addresses.size() > kMaxQueriedPeers) {
      first_peer_ = (first_peer_ + kMaxQueriedPeers) % addresses.size();
      std::ranges::rotate(addresses, addresses.begin() + static_cast<std::ptrdiff_t>(first_peer_));
      addresses.resize(kMaxQueriedPeers);
    }
    return query_peers(addresses, members);
  }

  /// Fails if `member` has the same name as this node, or shares a peer URL with it. `member` must have started once.
  [[nodiscard]] Status check_is_other(const DescribedMember& member) const {
    const std::vector<std::string> own_urls = url_texts(own_.advertise_peer_urls);
    const bool has_own_url = std::ranges::find_first_of(member.peer_urls, own_urls) != member.peer_urls.end();
    if (!has_own_url && member.name != own_.name) {
      return {};
    }
    return fail(ErrorCode::busy,
                "the cluster already has a member " + member.name + " at " + join(member.peer_urls, ","),
                "choose another " + std::string(has_own_url ? "--initial-advertise-peer-urls" : "--name") +
                    ", or remove that member if it has lost its data: quorate member remove " + member.name);
  }

  /// Asks the members' peer ports for the cluster's identity, preferring a response that lists this node as a member.
  /// `described` tells whether that member has ever started, which the responses do not say.
  [[nodiscard]] Result<ClusterIdentity> query_peers(const std::vector<std::string>& addresses,
                                                    const std::vector<DescribedMember>& described) const {
    Result<ClusterIdentity> best = fail(ErrorCode::io, "no member has started");
    for (const cluster::PeerReport& report : read_reports(query_members(addresses, server_.peers), own_)) {
      if (!report.reply && !best) {
        best = fail(ErrorCode::io, "no peer port is reachable: " + cluster::display_address(report.address) + " " +
                                       report.reply.error().text);
      } else if (report.reply && (!best || best->self.is_none())) {
        best = report.identity;
      }
    }
    if (best && !best->self.is_none()) {
      const auto own = std::ranges::find(described, best->self, &DescribedMember::id);
      if (own == described.end() || (!own->name.empty() && own->id != earlier_)) {
        return fail(ErrorCode::busy, "the members do not agree yet that this node's peer URLs belong to a new member");
      }
    }
    return best;
  }

  const ServerOptions& server_;
  const MemberOptions& own_;
  const NodeId earlier_;
  const client::Security security_;
  client::FailoverClient members_;
  int describe_timeout_ms_ = 0;
  std::size_t first_peer_ = 0;  ///< the first of the peers that were queried last
};

}  // namespace

Result<ClusterIdentity> self_join(const ServerOptions& server, NodeId earlier, EventLog& log) {
  for (const std::string& endpoint : server.member.join) {
    if (const Result<client::Endpoint> parsed = client::Endpoint::parse(endpoint); !parsed) {
      return std::unexpected(parsed.error().with_context("--join"));
    }
  }
  SelfJoin joining(server, earlier);
  std::string reported;
  const auto began = std::chrono::steady_clock::now();
  auto reported_at = began;
  for (int doublings = 0;; doublings = std::min(doublings + 1, kMaxDoublings)) {
    Result<ClusterIdentity> identity = joining.attempt(kFirstDescribeTimeoutMs << doublings);
    if (identity || identity.error().code == ErrorCode::invalid) {
      return identity;
    }
    const auto now = std::chrono::steady_clock::now();
    if (identity.error().text != reported || now >= reported_at + kRepeatReasonAfter) {
      reported = identity.error().text;
      reported_at = now;
      log.warn("cannot join yet",
               {{"why", reported}, {"waited", std::to_string((now - began) / std::chrono::seconds(1)) + "s"}});
    }
    std::this_thread::sleep_for(kFirstPause * (1 << doublings));
  }
}

}  // namespace quorate::server
