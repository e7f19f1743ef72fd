#include "server/members/identity.h"

#include <algorithm>
#include <array>
#include <set>

#include <openssl/evp.h>

#include "base/assert.h"
#include "base/text.h"
#include "server/config/quorum_sizes.h"
#include "server/config/url_comparison.h"

namespace quorate::server {
namespace {

/// The first eight bytes of SHA-1, big-endian.
std::uint64_t short_sha1(std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned int size = 0;
  const int ok = EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, EVP_sha1(), nullptr);
  QUORATE_ASSERT(ok == 1 && size >= 8, "SHA-1 is available");
  std::uint64_t value = 0;
  for (int i = 0; i < 8; ++i) {
    value = value << 8 | digest[static_cast<std::size_t>(i)];
  }
  return value;
}

}  // namespace

Result<ClusterIdentity> identify(const MemberOptions& options) {
  std::vector<cluster::BootstrapMember> initial_members;
  std::set<std::string> all_urls;
  for (const InitialMember& initial : options.initial_cluster) {
    initial_members.push_back(
        {initial.name, url_texts(initial.peer_urls), initial.votes, initial.weight_group, initial.weight});
    for (const std::string& url : initial_members.back().peer_urls) {
      if (!all_urls.insert(url).second) {
        return fail(ErrorCode::invalid,
                    "--initial-cluster lists the peer URL " + url + " twice; each member needs its own");
      }
    }
  }
  return cluster::bootstrapped_identity(initial_members, options.name, options.initial_cluster_token, short_sha1);
}

Result<ClusterIdentity> bootstrap_cluster(const MemberOptions& options, const consensus::Protocol& protocol) {
  Result<ClusterIdentity> identity = identify(options);
  if (!identity) {
    return identity;
  }
  const Result<quorum::PhaseSizes> sizes =
      sizes_of_new_cluster(options, protocol, identity->first_membership().voters.size());
  QUORATE_TRY(sizes);
  identity->quorum_sizes = *sizes;
  return identity;
}

ClusterIdentity identity_of(const posix::StoredIdentity& stored, const MemberOptions& options) {
  ClusterIdentity identity{.cluster = stored.who.cluster,
                           .self = stored.who.member,
                           .members = {},
                           .quorum_sizes = stored.who.quorum_sizes,
                           .weights = stored.origin.weights,
                           .bootstrapped = stored.origin.kind == posix::DataOrigin::Kind::bootstrapped};
  for (const posix::DataOrigin::Member& member : stored.origin.members) {
    std::vector<std::string> urls = copies_of(split_items(member.urls));
    std::string name = name_of(urls, options);
    identity.members.push_back({member.node, std::move(name), std::move(urls), member.votes});
  }
  return identity;
}

posix::DataOrigin origin_of(const ClusterIdentity& identity) {
  using Kind = posix::DataOrigin::Kind;
  posix::DataOrigin origin{
      .kind = identity.bootstrapped ? Kind::bootstrapped : Kind::joined, .members = {}, .weights = identity.weights};
  for (const MemberIdentity& member : identity.members) {
    origin.members.push_back({member.id, join(member.peer_urls, ","), member.votes});
  }
  return origin;
}

std::string name_of(const std::vector<std::string>& urls, const MemberOptions& options) {
  for (const InitialMember& initial : options.initial_cluster) {
    for (const Url& url : initial.peer_urls) {
      if (std::ranges::find(urls, url.text()) != urls.end()) {
        return initial.name;
      }
    }
  }
  return {};
}

std::string resolve_name(const std::vector<std::string>& urls, const MemberOptions& options) {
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

}  // namespace quorate::server
