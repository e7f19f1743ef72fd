#include "etcd/hosting/discovery.h"

#include <algorithm>
#include <charconv>

#include <unistd.h>

#include "base/quoting.h"
#include "base/text.h"
#include "codec/proto_fields.h"
#include "etcd/hosting/srv_discovery.h"
#include "etcd/wire/field_numbers.h"
#include "etcd/wire/request.h"
#include "net/client/failover_client.h"
#include "server/config/server_flags.h"
#include "server/data/unused_directory.h"
#include "server/members/identity.h"

namespace quorate::etcd {
namespace {

constexpr std::string_view kRegistry = "/_etcd/registry/";
constexpr useconds_t kPollMicros = 500'000;
constexpr std::size_t kMaxMembers = 1000;

/// Tries the endpoints in order until one responds.
Result<std::string> query_registry(const DiscoveryOptions& discovery, std::string_view path, const Buffer& request) {
  const auto timeout = std::chrono::duration_cast<std::chrono::milliseconds>(discovery.timeout).count();
  client::FailoverClient registry(discovery.endpoints, client::Security(),
                                  {.connect_timeout_ms = static_cast<int>(timeout)});
  Result<std::string> response = fail(ErrorCode::invalid, "no endpoint");
  registry.try_each([&](const std::string& endpoint) {
    response = registry.call(endpoint, path, request.view());
    if (!response) {
      response = fail(ErrorCode::not_found, endpoint + ": " + response.error().text);
    }
    return response.has_value();
  });
  return response;
}

Result<std::vector<RegisteredMember>> read_keys(const DiscoveryOptions& discovery, const std::string& key,
                                                bool is_prefix) {
  std::string end = key;
  ++end.back();
  const Result<std::string> response =
      query_registry(discovery, "/etcdserverpb.KV/Range",
                     wire::encode_request(wire::RangeRequest{.key = key, .range_end = is_prefix ? end : ""}));
  return response ? Result<std::vector<RegisteredMember>>(read_registry(*response)) : std::unexpected(response.error());
}

Result<std::size_t> read_size(const DiscoveryOptions& discovery, const std::string& registry) {
  const std::string key = registry + "/_config/size";
  const Result<std::vector<RegisteredMember>> found = read_keys(discovery, key, false);
  QUORATE_TRY(found);
  std::size_t size = 0;
  const std::string text = found->empty() ? "" : found->front().value;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), size);
  const bool is_malformed = error != std::errc() || end != text.data() + text.size();
  if (is_malformed || size == 0 || size > kMaxMembers) {
    return fail(ErrorCode::invalid, "the discovery service has no cluster size under " + key,
                "set it before the members start, for example: etcdctl put " + shell_word(key) + " 3");
  }
  return size;
}

/// Registers this member and waits for the others.
Result<std::string> discover_by_token(const DiscoveryOptions& discovery, const server::MemberOptions& options,
                                      server::EventLog& log) {
  const std::string registry = std::string(kRegistry) + discovery.token;
  const Result<std::size_t> size = read_size(discovery, registry);
  QUORATE_TRY(size);
  // As in etcd, this node's member id is computed as if it were the only member.
  const Result<server::ClusterIdentity> identity = server::identify(options);
  QUORATE_TRY(identity);
  const std::string own_key = registry + "/members/" + hex(identity->self.value());
  std::string own_value;
  for (const server::Url& url : options.advertise_peer_urls) {
    own_value += (own_value.empty() ? "" : ",") + options.name + "=" + url.text();
  }
  bool is_registered = false;
  while (true) {
    const Result<std::vector<RegisteredMember>> members = read_keys(discovery, registry + "/members/", true);
    QUORATE_TRY(members);
    if (members->size() >= *size) {
      return cluster_of(*members, *size, own_key);
    }
    if (!is_registered) {
      const Result<std::string> written =
          query_registry(discovery, "/etcdserverpb.KV/Put",
                         wire::encode_request(wire::PutRequest{.key = own_key, .value = own_value}));
      QUORATE_TRY(written);
      is_registered = true;
      continue;
    }
    log.info("waiting for peers from discovery service",
             {{"found-peers", std::to_string(members->size())}, {"cluster-size", std::to_string(*size)}});
    ::usleep(kPollMicros);
  }
}

}  // namespace

std::vector<RegisteredMember> read_registry(ByteView range_response) {
  std::vector<RegisteredMember> members;
  for (codec::FieldReader fields(range_response); fields.next();) {
    if (!fields.is_bytes(wire::numbers::RangeResponse::kKvs)) {
      continue;
    }
    RegisteredMember& member = members.emplace_back();
    for (codec::FieldReader pair(fields.bytes()); pair.next();) {
      if (pair.is_bytes(wire::numbers::KeyValue::kKey)) {
        member.key = pair.bytes();
      } else if (pair.is_varint(wire::numbers::KeyValue::kCreateRevision)) {
        member.create_revision = pair.int64();
      } else if (pair.is_bytes(wire::numbers::KeyValue::kValue)) {
        member.value = pair.bytes();
      }
    }
  }
  return members;
}

Result<std::string> cluster_of(std::vector<RegisteredMember> members, std::size_t size, std::string_view own_key) {
  std::ranges::sort(members, {}, &RegisteredMember::create_revision);
  members.resize(std::min(members.size(), size));
  if (std::ranges::find(members, own_key, &RegisteredMember::key) == members.end()) {
    return fail(ErrorCode::invalid, "the cluster of this --discovery-token is full: " + std::to_string(size) +
                                        " other members have registered");
  }
  std::string cluster;
  for (const RegisteredMember& member : members) {
    cluster += (cluster.empty() ? "" : ",") + member.value;
  }
  return cluster;
}

Status discover_members(const DiscoveryOptions& discovery, server::MemberOptions& options, server::EventLog& log) {
  const bool has_token = !discovery.token.empty() || !discovery.endpoints.empty();
  if (discovery.srv.empty() && !has_token) {
    return {};
  }
  // A member that has data already knows its cluster.
  if (options.has_restored_data || server::is_bootstrapped(options.data_dir)) {
    return {};
  }
  if (!options.initial_cluster.empty() || (has_token && !discovery.srv.empty())) {
    return fail(ErrorCode::invalid, "--initial-cluster, --discovery-srv and --discovery-token are mutually exclusive",
                "choose one");
  }
  if (has_token && (discovery.token.empty() || discovery.endpoints.empty())) {
    return fail(ErrorCode::invalid, "--discovery-token and --discovery-endpoints must be used together");
  }
  server::MemberOptions known = options;
  if (known.advertise_peer_urls.empty()) {
    known.advertise_peer_urls = {server::Url{"http", "localhost", 2380}};
  }
  if (!has_token) {
    Result<std::vector<server::InitialMember>> members = discover_by_srv(discovery, known);
    QUORATE_TRY(members);
    options.initial_cluster = std::move(*members);
  } else {
    known.initial_cluster = {server::InitialMember{known.name, known.advertise_peer_urls}};
    known.initial_cluster_token = discovery.token;
    const Result<std::string> cluster = discover_by_token(discovery, known, log);
    QUORATE_TRY(cluster);
    options.initial_cluster_token = discovery.token;
    Result<std::vector<server::InitialMember>> members = server::parse_initial_cluster(*cluster);
    QUORATE_TRY(members);
    options.initial_cluster = std::move(*members);
  }
  std::string names;
  for (const server::InitialMember& member : options.initial_cluster) {
    names += (names.empty() ? "" : ",") + member.name + "=" + server::urls_text(member.peer_urls);
  }
  log.info("discovery found the cluster", {{"initial-cluster", names}});
  return {};
}

}  // namespace quorate::etcd
