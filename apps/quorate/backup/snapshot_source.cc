#include "backup/snapshot_source.h"

#include <optional>

#include "backup/services.h"
#include "base/text.h"
#include "cluster/client.h"
#include "cluster/snapshot_save.h"
#include "etcd/rpc.pb.h"
#include "net/client/failover_client.h"
#include "service/operator_call.h"

namespace quorate::backup_cli {
namespace {

Result<std::string> call_once(client::RpcClient& connection, std::string_view path, std::string_view request) {
  std::string response;
  QUORATE_TRY(connection.call(path, request, [&response](std::string_view message) {
    response = message;
    return Status();
  }));
  return response;
}

/// The index that a member of Quorate has applied. Unlike a read, this works on a learner too.
Result<LogIndex> applied_index(client::RpcClient& connection, backup::Request::Kind kind) {
  const std::string request = codec::encode_message(backup::Request{.kind = kind}, backup::kRequestFields);
  const Result<std::string> sent =
      call_once(connection, service::kInspectMethod, service::encode_operator_request(backup::call_of(kEtcd), request));
  QUORATE_TRY(sent);
  const Result<std::string> bytes = service::decode_operator_response(*sent);
  QUORATE_TRY(bytes);
  const auto response = codec::decode_message<backup::Response>(*bytes, backup::kResponseFields);
  return response ? Result<LogIndex>(response->position.index) : fail(ErrorCode::invalid, "a malformed response");
}

Status read_linearizably(client::RpcClient& connection) {
  etcdserverpb::RangeRequest request;
  request.set_key("quorate snapshot save");  // it need not exist
  request.set_count_only(true);
  QUORATE_TRY(call_once(connection, "/etcdserverpb.KV/Range", request.SerializeAsString()));
  return {};
}

/// Sets `has_all_writes` and `services`. Returns the applied index of a member that lacks a quorum, if it tells.
LogIndex examine(SnapshotSource& source) {
  const Result<std::string> description = call_once(*source.connection, kDescribeMethod, "");
  if (!description && (description.error().lacks_rights() || !description.error().is_refusal())) {
    source.has_all_writes = std::unexpected(description.error());
    return {};
  }
  const std::optional<MembershipView> view = description ? doctor::read_membership_view(*description) : std::nullopt;
  if (!view) {
    source.has_all_writes = read_linearizably(*source.connection);
    return {};
  }
  if (view->health) {
    for (const health::ServiceReport& service : view->health->services) {
      source.services.push_back(service.name);
    }
  }
  if (const Result<LogIndex> head = applied_index(*source.connection, backup::Request::Kind::head); !head) {
    source.has_all_writes = std::unexpected(head.error());
    return applied_index(*source.connection, backup::Request::Kind::local_head).value_or(LogIndex());
  }
  return {};
}

}  // namespace

Result<SnapshotSource> choose_snapshot_source(const std::vector<std::string>& endpoints,
                                              const client::Security& security, bool accepts_lost_writes) {
  std::vector<std::string> reasons;
  std::optional<SnapshotSource> best;
  LogIndex most_applied;
  Status denial;
  client::FailoverClient(endpoints, security, {}).try_each([&](const std::string& address) {
    const Result<client::Endpoint> endpoint = client::Endpoint::parse(address, security);
    // The download is a streaming call, so it cannot use a connection of the FailoverClient.
    Result<std::unique_ptr<client::RpcClient>> connection = endpoint.and_then(connect_for_snapshot);
    if (!connection) {
      reasons.push_back(connection.error().text);
      return false;
    }
    SnapshotSource source{std::move(*connection), {}};
    const LogIndex applied = examine(source);
    if (source.has_all_writes) {
      best = std::move(source);
      return true;
    }
    const Error error = source.has_all_writes.error();
    if (error.lacks_rights()) {
      denial = std::unexpected(error);
      return true;
    }
    reasons.push_back(error.is_io() ? error.text : endpoint->authority() + ": " + error.text);
    const bool has_responded = error.is_refusal() || error.code == ErrorCode::busy;
    if (has_responded && (!best || applied > most_applied)) {
      best = std::move(source);
      most_applied = applied;
    }
    return false;
  });
  QUORATE_TRY(denial);
  if (!best) {
    return fail(ErrorCode::io, join(reasons, "; "));
  }
  if (!best->has_all_writes && !accepts_lost_writes) {
    return fail(ErrorCode::busy, "the copy may lack acknowledged writes: " + join(reasons, "; "),
                "list all members in --endpoints. If the quorum is lost, add --accept lost-writes");
  }
  return std::move(*best);
}

}  // namespace quorate::backup_cli
