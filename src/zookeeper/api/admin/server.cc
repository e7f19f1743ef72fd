#include "zookeeper/api/admin/server.h"

#include <algorithm>
#include <charconv>
#include <expected>
#include <string_view>

#include "codec/json.h"
#include "zookeeper/api/admin/commands.h"
#include "zookeeper/api/auth/credentials.h"

namespace quorate::zookeeper {
namespace {

rpc::HttpResponse json_response(std::string text, int status = 200) {
  return {.status = status, .content_type = "application/json", .body = std::move(text)};
}

/// Parses {"percentage": 25}. The error messages are ZooKeeper's.
std::expected<std::int64_t, std::string_view> percentage_in(std::string_view json) {
  constexpr std::string_view kKey = "\"percentage\"";
  const auto skip_space = [&json] {
    json.remove_prefix(std::min(json.find_first_not_of(" \t\r\n"), json.size()));
    return json.substr(0, 1);
  };
  const auto invalid = std::unexpected("Invalid JSON or failed to read request body");
  if (json.empty()) {
    return std::unexpected("Request body is required");
  }
  if (skip_space() != "{" || !json.contains('}')) {
    return invalid;
  }
  const std::size_t key = json.find(kKey);
  if (key == std::string_view::npos) {
    return std::unexpected("Missing required parameter: percentage");
  }
  json.remove_prefix(key + kKey.size());
  if (skip_space() != ":") {
    return invalid;
  }
  json.remove_prefix(1);
  skip_space();
  std::int64_t percentage = 0;
  const auto [end, error] = std::from_chars(json.data(), json.data() + json.size(), percentage);
  json.remove_prefix(static_cast<std::size_t>(end - json.data()));
  if (error != std::errc() || (skip_space() != "," && skip_space() != "}")) {
    return invalid;
  }
  if (percentage < 0 || percentage > 100) {
    return std::unexpected("Percentage must be between 0 and 100");
  }
  return percentage;
}

}  // namespace

void AdminServer::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  const std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  const bool is_snapshot = path == url_ + "/snapshot" || path == url_ + "/snap";
  if (!is_snapshot && path != url_ + "/hash") {
    if (std::optional<rpc::HttpResponse> response = make_response(request, responder)) {
      responder->respond(std::move(*response));
    }
  } else if (std::optional<rpc::HttpResponse> refusal = is_snapshot ? refuse_snapshot(request) : refuse_digest()) {
    if (is_snapshot) {
      audit("snapshot", request, /*is_served=*/false);
    }
    responder->respond(std::move(*refusal));
  } else if (is_snapshot) {
    audit("snapshot", request, /*is_served=*/true);
    constexpr auto kQuorumTimeout = std::chrono::seconds(5);
    const bool accepts_lost_writes = request.target.contains("accept=lost-writes");
    snapshot_.begin(std::move(responder),
                    accepts_lost_writes ? std::nullopt : std::optional<Instant>(clock_.now() + kQuorumTimeout));
  } else {
    digest_.begin(std::move(responder));
  }
}

void AdminServer::audit(std::string_view command, const rpc::HttpRequest& request, bool is_served) const {
  constexpr std::string_view kScheme = "digest ";
  if (!audit_) {
    return;
  }
  json::Object record;
  if (const std::string_view proof = request.header("authorization"); proof.starts_with(kScheme)) {
    record.untrusted("user", shown_name_of(*identity_of("digest", proof.substr(kScheme.size()), {})));
  }
  record.untrusted("remote", request.remote).text("operation", "AdminServer/" + std::string(command));
  audit_(is_served ? service::AuditKind::effect : service::AuditKind::refusal,
         record.text("result", is_served ? "success" : "failure"));
}

std::optional<rpc::HttpResponse> AdminServer::refuse_digest() const {
  const ZnodeStats tree = service_.stats();
  if (!tree.is_serving && !tree.is_read_only) {
    return json_response(refuse_admin_command("hash", "This ZooKeeper instance is not currently serving requests"));
  }
  return digest_.is_running()
             ? std::optional(json_response(refuse_admin_command("hash", "another digest is being computed"), 429))
             : std::nullopt;
}

/// ZooKeeper also sends a snapshot to anyone with all permissions on /, which any client has in a new tree.
bool AdminServer::may_run(std::string_view command, std::string_view login) const {
  if (command == "snapshot") {
    return backup_rights_.check({}, login).has_value();
  }
  return service_.has_root(front_end_.identities_of(*identity_of("digest", login, {})));
}

// Returns the error response if the request is not authorized. The checks, their order and the errors are ZooKeeper's.
std::optional<rpc::HttpResponse> AdminServer::refuse_unauthorized(std::string_view command,
                                                                  const rpc::HttpRequest& request) const {
  const auto refuse = [command](int status, std::string_view reason) {
    return json_response(refuse_admin_command(command, reason), status);
  };
  const std::string_view proof = request.header("authorization");
  if (proof.empty()) {
    return refuse(401, "Auth info is missing for the command");
  }
  const std::string_view scheme = proof.substr(0, proof.find(' '));
  if (scheme != "digest" || scheme.size() == proof.size()) {
    return refuse(401, "Not authenticated");
  }
  if (!may_run(command, proof.substr(scheme.size() + 1))) {
    return refuse(403, "Not authorized");
  }
  return std::nullopt;
}

std::optional<rpc::HttpResponse> AdminServer::refuse_snapshot(const rpc::HttpRequest& request) const {
  const auto refuse = [](int status, std::string_view reason) {
    return json_response(refuse_admin_command("snapshot", reason), status);
  };
  const ZnodeStats tree = service_.stats();
  if (tree.has_leader && !tree.is_serving) {  // without a leader, the client may accept lost writes
    return refuse(503, "This ZooKeeper instance is not currently serving requests");
  }
  if (std::optional<rpc::HttpResponse> refusal = refuse_unauthorized("snapshot", request)) {
    return refusal;
  }
  if (!sends_snapshots_) {
    return refuse(503, "Snapshot command is disabled");
  }
  if (request.target.contains("streaming=false")) {
    return refuse(400, "this server does not store ZooKeeper snapshots: use streaming=true");
  }
  if (snapshot_.is_running()) {
    return refuse(429, "another snapshot is being sent");
  }
  return std::nullopt;
}

rpc::HttpResponse AdminServer::shed_connections(const rpc::HttpRequest& request) {
  static constexpr std::string_view kCommand = "shed_connections";
  const auto refuse = [](int status, std::string_view reason) {
    return json_response(refuse_admin_command(kCommand, reason), status);
  };
  if (request.method != "POST") {
    return refuse(405, "shed_connections requires the POST method");
  }
  if (const ZnodeStats tree = service_.stats(); !tree.is_serving && !tree.is_read_only) {
    // Authorization is not possible now, because the tree's ACLs may be stale.
    return refuse(503, "This ZooKeeper instance is not currently serving requests");
  }
  if (std::optional<rpc::HttpResponse> refusal = refuse_unauthorized(kCommand, request)) {
    return std::move(*refusal);
  }
  const std::expected<std::int64_t, std::string_view> percentage = percentage_in(request.body);
  if (!percentage) {
    return refuse(400, percentage.error());
  }
  const std::size_t closed = front_end_.shed_connections(static_cast<std::size_t>(*percentage));
  return json_response(json::Object()
                           .text("command", kCommand)
                           .add("error", "null")
                           .number("connections_shed", closed)
                           .number("percentage_requested", *percentage)
                           .done() +
                       "\n");
}

std::optional<rpc::HttpResponse> AdminServer::make_response(const rpc::HttpRequest& request,
                                                            const std::shared_ptr<rpc::HttpResponder>& responder) {
  const std::string_view target = request.target;
  std::string_view name = target.substr(0, target.find('?'));
  const std::string_view query = target.substr(name.size());
  if (!name.starts_with(url_) || (name.size() > url_.size() && name[url_.size()] != '/')) {
    return rpc::HttpResponse{.status = 404, .body = "ZooKeeper's commands are at " + url_ + "\n"};
  }
  name.remove_prefix(std::min(name.size(), url_.size() + 1));
  if (name.empty()) {
    return rpc::HttpResponse{.content_type = "text/html", .body = list_admin_commands(url_)};
  }
  if (name == "restore" || name == "rest") {
    return json_response(
        refuse_admin_command(
            name, "not supported: use `quorate import zookeeper` to bootstrap a new cluster from a snapshot"),
        503);
  }
  if (name == "shed_connections" || name == "shed") {
    rpc::HttpResponse response = shed_connections(request);
    audit("shed_connections", request, /*is_served=*/response.status == 200);
    return response;
  }
  if (name == "set_trace_mask" || name == "stmk") {
    constexpr std::string_view kMask = "?traceMask=";
    std::int64_t mask = 0;
    const std::string_view digits = query.starts_with(kMask) ? query.substr(kMask.size()) : std::string_view();
    if (digits.empty() || std::from_chars(digits.data(), digits.data() + digits.size(), mask).ec != std::errc()) {
      return json_response(refuse_admin_command("set_trace_mask", "setTraceMask requires long traceMask argument"));
    }
    front_end_.set_trace_mask(mask);
    name = "gtmk";
  }
  const std::string_view command = admin_command_of(name);
  if (command.empty()) {
    return json_response(refuse_admin_command(name, "Unknown command: " + std::string(name)));
  }
  if (std::optional<Listing> listing = listing_for_admin_command(command)) {
    listed_.push_back({command, std::move(*listing), responder});
    schedule_slice();
    return std::nullopt;
  }
  if (command == "stat_reset") {
    front_end_.reset_traffic();
  } else if (command == "connection_stat_reset") {
    front_end_.reset_connections();
  }
  return json_response(admin_command_response(command, front_end_.report()));
}

void AdminServer::schedule_slice() {
  if (!timer_.is_armed() && !listed_.empty()) {
    timer_.arm(clock_.now());
  }
}

void AdminServer::collect_slice(std::uint64_t) {
  if (listed_.front().listing.collect(service_)) {
    Listed done = std::move(listed_.front());
    listed_.pop_front();
    ServerReport report = front_end_.report();
    report.listing = std::move(done.listing);
    done.responder->respond(json_response(admin_command_response(done.command, report)));
  }
  schedule_slice();
}

}  // namespace quorate::zookeeper
