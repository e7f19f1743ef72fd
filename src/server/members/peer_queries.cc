#include "server/members/peer_queries.h"

#include <memory>

#include "env/posix/loop.h"
#include "env/posix/tcp_transport.h"
#include "server/listen/tls_setup.h"
#include "server/members/identity.h"

namespace quorate::server {
namespace {

constexpr Duration kTimeout = std::chrono::seconds(2);

}  // namespace

std::vector<peer::MembersQuery::Outcome> query_members(const std::vector<std::string>& addresses,
                                                       const PeerOptions& peers, const std::string& question) {
  if (addresses.empty()) {
    return {};
  }
  Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  if (!loop) {
    return {{"", std::unexpected(loop.error())}};
  }
  posix::TcpTransport transport(**loop);
  const Result<std::unique_ptr<tls::TlsTransport>> tls = add_tls_to_join(peers, **loop, transport);
  if (!tls) {
    return {{"", std::unexpected(tls.error())}};
  }
  peer::MembersQuery members_query(**loop, **loop, **tls, [&loop] { (*loop)->stop(); });
  members_query.join_as(question);
  members_query.send_query(addresses, kTimeout);
  (*loop)->run();
  return members_query.outcomes();
}

std::vector<cluster::PeerReport> read_reports(std::span<const peer::MembersQuery::Outcome> outcomes,
                                              const MemberOptions& options) {
  return cluster::read_reports(
      outcomes, options.name, [&options](const std::vector<std::string>& urls) { return resolve_name(urls, options); });
}

}  // namespace quorate::server
