#include "zookeeper/api/audit.h"

#include <array>
#include <utility>

#include "zookeeper/api/auth/credentials.h"
#include "zookeeper/tree/acl.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/stat.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::zookeeper {
namespace {

using tree::MultiHeader;
using tree::Operation;
using tree::Permission;
using tree::WriteRequest;

std::string_view name_of(const WriteRequest& request) {
  if (request.is_create()) {
    return "create";
  }
  switch (request.operation) {
    case Operation::erase:
    case Operation::try_erase:
    case Operation::erase_recursive:
    case Operation::delete_container: return "delete";
    case Operation::set_data: return "setData";
    case Operation::set_acl: return "setAcl";
    default: return {};
  }
}

std::string_view type_of(const WriteRequest& request) {
  constexpr std::array<std::string_view, 7> kTypes{
      "persistent", "ephemeral",           "persistent_sequential",         "ephemeral_sequential",
      "container",  "persistent_with_ttl", "persistent_sequential_with_ttl"};
  const auto flags = static_cast<std::size_t>(request.flags);
  return request.is_create() && flags < kTypes.size() ? kTypes[flags] : std::string_view();
}

/// The scheme `auth` ignores its id, in which clients often pass a password.
std::string_view shown_grantee_of(const tree::Identity& grantee) {
  return grantee.scheme == "auth" ? std::string_view() : shown_name_of(grantee);
}

std::string text_of(ByteView acl) {
  constexpr std::array kLetters{std::pair(Permission::create, 'c'), std::pair(Permission::erase, 'd'),
                                std::pair(Permission::read, 'r'), std::pair(Permission::write, 'w'),
                                std::pair(Permission::admin, 'a')};
  std::string text;
  for (const tree::AclEntry& entry : tree::decode_acl(acl).value_or(tree::Acl())) {
    text += entry.grantee.scheme + ":" + std::string(shown_grantee_of(entry.grantee)) + ":";
    for (const auto& [permission, letter] : kLetters) {
      if ((entry.permissions & std::to_underlying(permission)) != 0) {
        text += letter;
      }
    }
  }
  return text;
}

/// Builds the audit event for one write, and advances `response` past that write's result. The path of a created node
/// comes from the response, because only the response has the final name of a sequential node.
AuditEvent event_of(const WriteRequest& request, std::int32_t result_type, tree::JuteReader& response) {
  AuditEvent event{.operation = name_of(request),
                   .path = std::string(request.is_create() ? response.string() : request.path),
                   .type = type_of(request),
                   .acl = request.operation == Operation::set_acl ? text_of(request.acl) : ""};
  if (result_type == std::to_underlying(Operation::create2) || result_type == std::to_underlying(Operation::set_data)) {
    static_cast<void>(tree::Stat::read(response));
  }
  return event;
}

std::vector<AuditEvent> events_of_multi(ByteView body, ByteView response) {
  tree::JuteReader request(body);
  tree::JuteReader results(response);
  std::vector<AuditEvent> events;
  for (MultiHeader header = MultiHeader::read(request); request.ok() && !header.is_last;
       header = MultiHeader::read(request)) {
    const WriteRequest one = tree::read_write_request(static_cast<Operation>(header.type), request);
    const MultiHeader result = MultiHeader::read(results);
    if (!results.ok() || result.type == std::to_underlying(Operation::error)) {
      return {AuditEvent{.operation = "multiOperation", .has_failed = true}};
    }
    if (AuditEvent event = event_of(one, result.type, results); !event.operation.empty()) {
      events.push_back(std::move(event));
    }
  }
  return events;
}

}  // namespace

std::vector<AuditEvent> audit_events(std::int32_t operation, ByteView request, tree::ErrorCode error,
                                     ByteView response) {
  const bool has_failed = error != tree::ErrorCode::ok;
  if (operation == std::to_underlying(Operation::reconfigure)) {
    return {AuditEvent{.operation = "reconfig", .has_failed = has_failed}};
  }
  if (operation == std::to_underlying(Operation::multi)) {
    return has_failed ? std::vector{AuditEvent{.operation = "multiOperation", .has_failed = true}}
                      : events_of_multi(request, response);
  }
  if (!tree::is_write(operation)) {
    return {};
  }
  tree::JuteReader in(request);
  const WriteRequest one = tree::read_write_request(static_cast<Operation>(operation), in);
  tree::JuteReader result(response);
  AuditEvent event = event_of(one, operation, result);
  if (has_failed) {
    event.path = one.path;
    event.has_failed = true;
  }
  return {std::move(event)};
}

std::string user_names(const std::vector<tree::Identity>& identities) {
  std::string names;
  for (const tree::Identity& one : identities) {
    names.append(names.empty() ? "" : ",").append(shown_name_of(one));
  }
  return names;
}

}  // namespace quorate::zookeeper
