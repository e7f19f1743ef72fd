#include "library/service/member_options.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "base/release.h"
#include "base/text.h"
#include "codec/reader.h"
#include "codec/sha256.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/protocols/protocols.h"
#include "env/address.h"

namespace quorate::library {
namespace {

constexpr std::string_view kAddressScheme = "member://";  // sorts before "name://", so the address is the first URL
constexpr std::string_view kNameScheme = ",name://";
constexpr std::size_t kLongestNameOrAddress = 255;
constexpr std::size_t kLargestCommandLimit = 64U << 20;

std::unexpected<Error> wrong_option(const std::string& field, const std::string& value, const std::string& rule) {
  return fail(ErrorCode::invalid, field + " is " + value + "; it must be " + rule);
}

bool fits_into_url(std::string_view text) {
  return !text.empty() && text.size() <= kLongestNameOrAddress &&
         std::ranges::all_of(text, [](char one) { return one > ' ' && one < '\x7F' && one != ','; });
}

Status check_address(const std::string& address, const std::string& field, bool needs_host) {
  const Result<env::Address> parsed = env::Address::parse(address);
  const bool is_malformed = !fits_into_url(address) || !parsed || parsed->port == 0;
  if (is_malformed || (needs_host && parsed->host.empty())) {
    return wrong_option(field, "'" + address + "'", "host:port, with a port from 1 to 65535, and IPv6 in brackets");
  }
  return {};
}

Status check_members(const v1::Options& options) {
  const std::size_t min = options.join ? 2 : 1;
  if (options.members.size() < min || options.members.size() > consensus::kMaxMembers) {
    return wrong_option("the size of Options::members", std::to_string(options.members.size()),
                        "from " + std::to_string(min) + " to " + std::to_string(consensus::kMaxMembers) +
                            (options.join ? " with Options::join" : ""));
  }
  std::set<std::string> names;
  std::set<std::string> addresses;
  for (const v1::Member& member : options.members) {
    const std::string field = "Options::members[" + std::to_string(names.size()) + "]";
    QUORATE_TRY(check_member(member, field));
    if (!names.insert(member.name).second) {
      return wrong_option(field + ".name", "'" + member.name + "'", "different for each member");
    }
    if (!addresses.insert(member.address).second) {
      return wrong_option(field + ".address", "'" + member.address + "'", "different for each member");
    }
  }
  if (!names.contains(options.name)) {
    return wrong_option("Options::name", "'" + options.name + "'", "in Options::members: " + join(names, ", "));
  }
  return {};
}

template <class Number>
Status check_between(const std::string& field, Number value, Number min, Number max, const std::string& unit) {
  if (value < min || value > max) {
    return wrong_option("Options::" + field, std::to_string(value) + unit,
                        "from " + std::to_string(min) + " to " + std::to_string(max) + unit);
  }
  return {};
}

std::uint64_t short_sha256(ByteView bytes) { return codec::Reader(codec::sha256(bytes)).u64(); }

void set_times(const v1::Options& options, node::NodeOptions& node) {
  const Duration election = options.election_timeout;
  const Duration heartbeat = election / 10;
  node.core.election_timeout = node.service.election_timeout = node.host.mesh.silence_limit = election;
  node.core.heartbeat_interval = node.host.mesh.heartbeat_interval = heartbeat;
  node.core.commit_notice_delay = std::chrono::milliseconds(2);
  node.core.notifies_readers = node.core.defers_appends = true;
  node.service.request_timeout = options.timeout;
  node.service.steady_link_after = election;
  node.comparison.interval = options.compare_interval;
  node.host.mesh.reconnect_max = election;
  // Flush the record store often, so that a newly created group is found there after a restart. That is cheap,
  // because the library rarely changes its records.
  node.host.engine_flush_interval = heartbeat;
}

/// Sets the node's size limits. The peer link limits ignore `options`, so that they are equal on all members.
void set_sizes(const v1::Options& options, node::NodeOptions& node) {
  constexpr std::size_t kRoomBesideCommand = 1U << 20;
  const std::size_t entry_bytes = options.max_command_bytes + kRoomBesideCommand;
  node.service.max_request_bytes = entry_bytes;
  node.host.mesh.max_frame_bytes = kLargestCommandLimit + 2 * kRoomBesideCommand;
  node.host.mesh.max_queue_bytes = 2 * kLargestCommandLimit;
  node.host.max_uncommitted_bytes = node.host.max_unsynced_bytes = 2 * kLargestCommandLimit;
  node.host.log.segment_bytes = 16U << 20;  // a small service should not begin with 128 MiB of files
}

}  // namespace

std::string urls_of(const v1::Member& member) {
  return std::string(kAddressScheme).append(member.address).append(kNameScheme).append(member.name);
}

v1::Member member_at(std::string_view urls) {
  const std::size_t name = urls.find(kNameScheme);
  if (!urls.starts_with(kAddressScheme) || name == std::string_view::npos) {
    return {"", std::string(urls)};
  }
  return {std::string(urls.substr(name + kNameScheme.size())),
          std::string(urls.substr(kAddressScheme.size(), name - kAddressScheme.size()))};
}

Status check_member(const v1::Member& member, const std::string& field) {
  if (!fits_into_url(member.name)) {
    return wrong_option(field + ".name", "'" + member.name + "'",
                        "1 to 255 printable ASCII characters, without spaces and commas");
  }
  return check_address(member.address, field + ".address", /*needs_host=*/true);
}

Status check_group_number(v1::GroupNumber number) {
  if (number == 0 || number > kLastGroupNumber) {
    return wrong_option("the group's number", std::to_string(number), "from 1 to " + std::to_string(kLastGroupNumber));
  }
  return {};
}

Status check_options(const v1::Options& options) {
  constexpr std::int64_t kDaySeconds = 86'400;
  QUORATE_TRY(check_members(options));
  if (options.directory.empty()) {
    return wrong_option("Options::directory", "empty", "a path");
  }
  if (!options.listen.empty()) {
    QUORATE_TRY(check_address(options.listen, "Options::listen", /*needs_host=*/false));
  }
  if (options.protocol < v1::Protocol::raft || options.protocol > v1::Protocol::zab) {
    return wrong_option("Options::protocol", std::to_string(std::to_underlying(options.protocol)),
                        "raft, multi_paxos or zab");
  }
  const auto is_tls_incomplete = [&] {
    return options.tls->certificate.empty() || options.tls->key.empty() || options.tls->authority.empty();
  };
  if (options.tls && is_tls_incomplete()) {
    return wrong_option("Options::tls", "incomplete", "a certificate, a key and a CA certificate");
  }
  if (const Result<Version> limit = version_of_release(options.max_cluster_version);
      !limit && !options.max_cluster_version.empty()) {
    return wrong_option("Options::max_cluster_version", "'" + options.max_cluster_version + "'", limit.error().text);
  }
  QUORATE_TRY(check_between<std::int64_t>("timeout", options.timeout.count(), 1, 1000 * kDaySeconds, " ms"));
  QUORATE_TRY(check_between<std::int64_t>("election_timeout", options.election_timeout.count(), 50, 50'000, " ms"));
  QUORATE_TRY(
      check_between<std::int64_t>("session_timeout", options.session_timeout.count(), 1, 3650 * kDaySeconds, " s"));
  QUORATE_TRY(
      check_between<std::int64_t>("close_timeout", options.close_timeout.count(), 1, 1000 * kDaySeconds, " ms"));
  QUORATE_TRY(check_between<std::int64_t>("compare_interval", options.compare_interval.count(), 0,
                                          365'000 * kDaySeconds, " ms"));
  QUORATE_TRY(check_between<std::size_t>("metadata", options.metadata.size(), 0, 4096, " bytes"));
  QUORATE_TRY(check_between<std::size_t>("state_machine_threads", options.state_machine_threads, 1, 10'000, ""));
  QUORATE_TRY(check_between<std::size_t>("max_command_bytes", options.max_command_bytes, 1, kLargestCommandLimit, ""));
  return check_between<std::uint64_t>("save_after_bytes", options.save_after_bytes, 1, 1ULL << 40, "");
}

v1::Error public_error(const Error& error) {
  const bool is_io = error.code == ErrorCode::io || error.code == ErrorCode::corrupt ||
                     error.code == ErrorCode::no_space || error.code == ErrorCode::busy ||
                     error.code == ErrorCode::not_found;
  return {is_io ? v1::ErrorCode::io : v1::ErrorCode::refused, error.text};
}

const v1::Member& own_member(const v1::Options& options) {
  return *std::ranges::find(options.members, options.name, &v1::Member::name);
}

const consensus::CoreFactory& cores_of(const v1::Options& options) {
  const v1::Protocol wanted = options.protocol;
  const char* protocol_name = "multipaxos";
  if (wanted == v1::Protocol::raft) {
    protocol_name = "raft";
  } else if (wanted == v1::Protocol::zab) {
    protocol_name = "zab";
  }
  return protocols::find(protocol_name)->cores;
}

cluster::ClusterIdentity initial_member_identity(const v1::Options& options) {
  std::vector<cluster::BootstrapMember> initial_members;
  for (const v1::Member& member : options.members) {
    initial_members.push_back({member.name, copies_of(split_items(urls_of(member)))});
  }
  return cluster::bootstrapped_identity(initial_members, options.name, "", short_sha256);
}

cluster::StartSettings start_settings_of(const v1::Options& options) {
  cluster::StartSettings settings{.source = cluster::MemberSource::library,
                                  .name = options.name,
                                  .data_dir = options.directory.string(),
                                  .founder = initial_member_identity(options),
                                  .joins = options.join};
  for (const v1::Member& member : options.members) {
    settings.listed.push_back({member.name, urls_of(member)});
  }
  settings.own_urls = cluster::urls_of(settings.listed, options.name);
  return settings;
}

MemberConfig member_config(const v1::Options& options, cluster::ClusterIdentity identity,
                           peer::ProcessInstance instance) {
  MemberConfig config{
      .node = {.identity = std::move(identity), .published = {options.name}, .cores = cores_of(options)},
      .group = {.files = {.state_machine_root = options.directory},
                .timeout = options.timeout,
                .session_timeout = options.session_timeout,
                .max_command_bytes = options.max_command_bytes,
                .save_after_bytes = options.save_after_bytes,
                .applies_on_loop = options.apply_on_loop,
                .bootstraps_with_majority = options.bootstrap_with_majority},
      .listed = options.members,
      .reports_members = options.on_members != nullptr};
  node::NodeOptions& node = config.node;
  if (!options.metadata.empty()) {
    node.published.client_urls = {options.metadata};  // the member table does not interpret these
  }
  node.start = start_settings_of(options);
  node.advice_after_removal =
      "move the directory aside, call Node::add_member, and open an empty one with Options::join";
  node.core.campaigns_at_once = node.identity.bootstrapped && node.identity.members.front().id == node.identity.self;
  node.host.mesh.instance = instance;
  node.host.mesh.former_cluster_ids = 1000;  // each recovery adds 1 to the id
  node.host.mesh.gossips = node.host.mesh.uses_detours = node.host.mesh.checks_history = true;
  node.advice_for_quarantine =
      "to save its data, call Node::recover on a copy of its directory, on a machine that cannot reach the cluster. To "
      "rejoin, call Node::remove_member and Node::add_member, and open an empty directory with Options::join";
  node.advice_for_lost_voter = "If a member is lost, call Node::remove_member, or without a majority Node::recover";
  node.advice_to_continue = "stop all members, keep their directories, and call Node::recover on this one";
  node.host.leader_priority = options.leader_priority;
  node.host.disk_reserve_bytes = options.disk_reserve_bytes;
  node.service.max_cluster_version = version_of_release(options.max_cluster_version).value_or(0);
  node.host.mesh.listen_addresses = {options.listen.empty() ? own_member(options).address : options.listen};
  set_times(options, node);
  set_sizes(options, node);
  return config;
}

}  // namespace quorate::library
