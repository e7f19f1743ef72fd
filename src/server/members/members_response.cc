#include "server/members/members_response.h"

#include <algorithm>
#include <optional>

#include "env/transport.h"
#include "server/config/url_comparison.h"

namespace quorate::server {
namespace {

/// Like name_of(), but it also matches a host name in --initial-cluster with a member's address, and the reverse.
std::string find_name(const std::vector<std::string>& urls, const MemberOptions& options) {
  std::string name = name_of(urls, options);
  for (auto url = urls.begin(); name.empty() && url != urls.end(); ++url) {
    const Result<Url> reported = parse_url("initial-cluster", *url);
    const auto member = std::ranges::find_if(options.initial_cluster, [&](const InitialMember& initial) {
      return reported && std::ranges::any_of(initial.peer_urls, [&](const Url& own) {
               return is_same_address(own, *reported).value_or(false);
             });
    });
    name = member == options.initial_cluster.end() ? "" : member->name;
  }
  return name;
}

}  // namespace

Result<MembersResponse> read_members_response(const peer::MembersQuery::Outcome& outcome,
                                              const MemberOptions& options) {
  if (!outcome.response) {
    return std::unexpected(outcome.response.error());
  }
  codec::UnknownField unknown;
  const std::optional<group::MembersReply> response = group::decode_members_reply(outcome.response->view(), &unknown);
  if (!response) {
    return fail(ErrorCode::io, unknown.is_present() ? "sent a member list with " + unknown.text()
                                                    : "did not respond like a Quorate node");
  }
  const auto name_at = [&options](const std::vector<std::string>& urls) { return find_name(urls, options); };
  return MembersResponse{host_and_port(outcome.address), cluster::joined_identity(*response, options.name, name_at),
                         response->join_status};
}

std::string host_and_port(std::string_view address) {
  return std::string(address.substr(address.starts_with(env::kTlsPrefix) ? env::kTlsPrefix.size() : 0));
}

}  // namespace quorate::server
