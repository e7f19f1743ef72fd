#include "etcd/hosting/srv_discovery.h"

#include <algorithm>
#include <array>

#include <arpa/nameser.h>
#include <netdb.h>
#include <netinet/in.h>
#include <resolv.h>

#include "server/config/url_comparison.h"

namespace quorate::etcd {
namespace {

constexpr std::size_t kResponseBytes = 65'536;
constexpr std::size_t kSrvHead = 6;  ///< bytes before the host in an SRV record: priority, weight and port

}  // namespace

std::string srv_name(std::string_view scheme, std::string_view suffix, std::string_view domain) {
  return "_etcd-server" + std::string(scheme == "https" ? "-ssl" : "") +
         (suffix.empty() ? "" : "-" + std::string(suffix)) + "._tcp." + std::string(domain);
}

Result<std::vector<SrvRecord>> parse_srv_response(ByteView response) {
  const auto* const bytes = reinterpret_cast<const unsigned char*>(response.data());
  ns_msg message{};
  if (::ns_initparse(bytes, static_cast<int>(response.size()), &message) != 0) {
    return fail(ErrorCode::corrupt, "the DNS response cannot be parsed");
  }
  std::vector<SrvRecord> records;
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record{};
    if (::ns_parserr(&message, ns_s_an, i, &record) != 0) {
      return fail(ErrorCode::corrupt, "the DNS response cannot be parsed");
    }
    if (ns_rr_type(record) != ns_t_srv || ns_rr_rdlen(record) <= kSrvHead) {
      continue;
    }
    const unsigned char* const data = ns_rr_rdata(record);
    std::array<char, NS_MAXDNAME> host{};
    if (::dn_expand(ns_msg_base(message), ns_msg_end(message), data + kSrvHead, host.data(), host.size()) < 0) {
      return fail(ErrorCode::corrupt, "the DNS response cannot be parsed");
    }
    records.push_back({host.data(), static_cast<std::uint16_t>(ns_get16(data + 4))});
  }
  std::ranges::sort(records);
  return records;
}

Result<std::vector<server::InitialMember>> members_of(const std::vector<SrvRecord>& records, std::string_view scheme,
                                                      const server::MemberOptions& options) {
  std::vector<server::InitialMember> members;
  int unnamed = 0;
  for (const SrvRecord& record : records) {
    const server::Url url{std::string(scheme), record.host, record.port};
    bool is_own = false;
    for (const server::Url& own : options.advertise_peer_urls) {
      const Result<bool> is_same = server::is_same_address(url, own);
      QUORATE_TRY(is_same);
      is_own = is_own || *is_same;
    }
    const std::string name = is_own ? options.name : std::to_string(unnamed++);
    const auto known = std::ranges::find(members, name, &server::InitialMember::name);
    if (known != members.end()) {
      known->peer_urls.push_back(url);
    } else {
      members.push_back({name, {url}});
    }
  }
  return members;
}

Result<std::vector<server::InitialMember>> discover_by_srv(const DiscoveryOptions& discovery,
                                                           const server::MemberOptions& options) {
  const std::string scheme = options.advertise_peer_urls.front().scheme;
  const std::string name = srv_name(scheme, discovery.srv_name, discovery.srv);
  std::string response(kResponseBytes, '\0');
  const int size = ::res_query(name.c_str(), ns_c_in, ns_t_srv, reinterpret_cast<unsigned char*>(response.data()),
                               static_cast<int>(response.size()));
  if (size < 0) {
    return fail(ErrorCode::not_found, "the name server has no SRV records for " + name + ": " + ::hstrerror(h_errno));
  }
  response.resize(std::min(response.size(), static_cast<std::size_t>(size)));
  const Result<std::vector<SrvRecord>> records = parse_srv_response(response);
  QUORATE_TRY(records);
  Result<std::vector<server::InitialMember>> members = members_of(*records, scheme, options);
  if (members && std::ranges::find(*members, options.name, &server::InitialMember::name) == members->end()) {
    return fail(ErrorCode::invalid, "the SRV records of " + name +
                                        " do not list this member: " + "--initial-advertise-peer-urls=" +
                                        server::urls_text(options.advertise_peer_urls));
  }
  return members;
}

}  // namespace quorate::etcd
