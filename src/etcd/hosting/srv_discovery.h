#pragma once
// --discovery-srv: the members of a new cluster from DNS SRV records, with etcd's rules.
//
// _etcd-server._tcp.DOMAIN has the peer URLs of all members with http, and _etcd-server-ssl._tcp.DOMAIN those with
// https. --discovery-srv-name=NAME queries _etcd-server-NAME._tcp.DOMAIN instead.
// Blocking, so it is used only at startup.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "etcd/hosting/discovery.h"

namespace quorate::etcd {

struct SrvRecord {
  std::string host;
  std::uint16_t port = 0;
  friend auto operator<=>(const SrvRecord&, const SrvRecord&) = default;
};

/// Returns the DNS name to query, such as "_etcd-server-ssl-NAME._tcp.DOMAIN".
[[nodiscard]] std::string srv_name(std::string_view scheme, std::string_view suffix, std::string_view domain);

/// Parses the SRV records in a DNS response, and sorts them.
[[nodiscard]] Result<std::vector<SrvRecord>> parse_srv_response(ByteView response);

/// The members of the cluster. This member is recognised by its peer URLs; the others are named 0, 1 and so on.
[[nodiscard]] Result<std::vector<server::InitialMember>> members_of(const std::vector<SrvRecord>& records,
                                                                    std::string_view scheme,
                                                                    const server::MemberOptions& options);

/// Queries DNS. Fails with ErrorCode::not_found if there are no such records; the caller should retry later.
[[nodiscard]] Result<std::vector<server::InitialMember>> discover_by_srv(const DiscoveryOptions& discovery,
                                                                         const server::MemberOptions& options);

}  // namespace quorate::etcd
