#include "zookeeper/service/audit/write_auditor.h"

#include <algorithm>
#include <array>
#include <set>
#include <span>
#include <utility>

#include "zookeeper/tree/path.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::zookeeper {
namespace {

using AuditResult = AuditedWrite::Result;
using service::AuditKind;
using tree::Operation;
using tree::WriteRequest;

/// Empty for an operation that changes nothing.
std::string_view audited_name_of(const WriteRequest& request) {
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
    case Operation::reconfigure: return "reconfig";
    default: return {};
  }
}

std::string_view created_type_of(const WriteRequest& request) {
  constexpr std::array<std::string_view, 7> kTypes{
      "persistent", "ephemeral",           "persistent_sequential",         "ephemeral_sequential",
      "container",  "persistent_with_ttl", "persistent_sequential_with_ttl"};
  const auto flags = static_cast<std::size_t>(request.flags);
  return request.is_create() && flags < kTypes.size() ? kTypes[flags] : std::string_view();
}

/// The operations of a write that can change something. A malformed multi yields those before the error.
std::vector<WriteRequest> changing_requests_of(std::int32_t operation, ByteView body) {
  std::vector<WriteRequest> requests;
  tree::JuteReader in(body);
  if (operation == std::to_underlying(Operation::reconfigure)) {
    requests.push_back({.operation = Operation::reconfigure, .path = tree::kConfigPath});
  } else if (operation != std::to_underlying(Operation::multi)) {
    requests.push_back(tree::read_write_request(static_cast<Operation>(operation), in));
  } else {
    for (auto header = tree::MultiHeader::read(in); in.ok() && !header.is_last; header = tree::MultiHeader::read(in)) {
      requests.push_back(tree::read_write_request(static_cast<Operation>(header.type), in));
    }
  }
  std::erase_if(requests, [](const WriteRequest& request) { return audited_name_of(request).empty(); });
  return requests;
}

std::vector<AuditEvent> requested_events(const std::vector<WriteRequest>& requests) {
  std::vector<AuditEvent> events;
  for (const WriteRequest& request : requests) {
    AuditEvent& event = events.emplace_back();
    event = {.operation = audited_name_of(request), .path = request.path, .type = created_type_of(request)};
    event.is_recursive = request.operation == Operation::erase_recursive;
    if (request.operation == Operation::set_acl) {
      event.acl = tree::decode_acl(request.acl).value_or(tree::Acl());
    }
  }
  return events;
}

std::vector<AuditEvent> failed_events(std::int32_t operation, ByteView body) {
  return operation == std::to_underlying(Operation::multi) ? std::vector{AuditEvent{.operation = "multiOperation"}}
                                                           : requested_events(changing_requests_of(operation, body));
}

/// Replaces the deletions below `path` at the end of `events` by their number.
std::size_t fold_descendants(ByteView path, std::vector<AuditEvent>& events) {
  const auto is_deletion_below = [path](const AuditEvent& event) {
    return event.operation == "delete" && event.path.starts_with(path) && event.path.substr(path.size(), 1) == "/";
  };
  std::size_t descendants = 0;
  for (; !events.empty() && is_deletion_below(events.back()); events.pop_back()) {
    descendants += 1 + events.back().descendants;
  }
  return descendants;
}

/// One event for each of the tree's changes, or for each recursive deletion. `requests` only add detail.
std::vector<AuditEvent> applied_events(const tree::Tree& tree, const std::vector<WriteRequest>& requests) {
  std::set<ByteView> subtrees;
  for (const WriteRequest& request : requests) {
    if (request.operation == Operation::erase_recursive) {
      subtrees.insert(request.path);
    }
  }
  std::vector<AuditEvent> events;
  auto creation = requests.begin();
  for (const tree::Change& change : tree.changes()) {
    AuditEvent event{.operation = {}, .path = change.path};
    switch (change.kind) {
      case tree::Change::Kind::created:
        creation = std::find_if(creation, requests.end(), [&change](const WriteRequest& request) {
          return request.is_create() && change.path.starts_with(request.path);  // it may have got a sequence number
        });
        event.operation = "create";
        event.type = creation == requests.end() ? std::string_view() : created_type_of(*creation++);
        break;
      case tree::Change::Kind::erased:
        event.operation = "delete";
        event.is_recursive = subtrees.contains(change.path);
        event.descendants = event.is_recursive ? fold_descendants(change.path, events) : 0;
        break;
      case tree::Change::Kind::data_set: event.operation = "setData"; break;
      case tree::Change::Kind::acl_set:
        // As requested, because `auth` can stand for many identities. A multi has no setAcl.
        event = requested_events(requests).front();
        break;
    }
    events.push_back(std::move(event));
  }
  return events;
}

/// True if the caller can change something where the request aims. The znode may not exist yet, because earlier writes
/// are in flight; then its nearest ancestor decides.
bool may_cause_change(const tree::Tree& tree, const tree::Caller& caller, const WriteRequest& request) {
  using enum tree::Permission;
  const bool is_deletion = audited_name_of(request) == "delete";
  const ByteView guard = request.is_create() || is_deletion ? tree::parent_of(request.path) : request.path;
  tree::NodeIndex node = tree::kRoot;
  for (std::size_t begin = 1, end = 0; begin < guard.size(); begin = end + 1) {
    end = std::min(guard.find('/', begin), guard.size());
    const tree::NodeIndex child = tree.nodes().child(node, guard.substr(begin, end - begin));
    if (child == tree::kNoNode) {
      return tree.allows(caller, create, node);
    }
    node = child;
  }
  if (request.is_create() || is_deletion) {
    return tree.allows(caller, is_deletion ? erase : create, node);
  }
  return tree.allows(caller, request.operation == Operation::set_acl ? admin : write, node);
}

/// A multi that fails has its errors in the body.
bool has_failed(const tree::WriteCommand& write, const tree::Reply& reply) {
  const bool is_multi = write.operation == std::to_underlying(Operation::multi);
  tree::JuteReader results(reply.body.view());
  const tree::MultiHeader first = tree::MultiHeader::read(results);
  return reply.error != tree::ErrorCode::ok ||
         (is_multi && !first.is_last && first.type == std::to_underlying(Operation::error));
}

}  // namespace

WriteAuditor::WriteAuditor(service::EngineContext& context, service::RequestEngine& engine, const tree::Store& store,
                           bool skips_acl, Report report)
    : context_(context),
      engine_(engine),
      store_(store),
      skips_acl_(skips_acl),
      report_(std::move(report)),
      abandoned_(context.clock, context.loop,
                 [this](Ticket, const Write& write) { on_ended(write, AuditResult::unknown); }) {}

/// False for the entries that are applied again after a restart.
bool WriteAuditor::is_own(const group::RequestOrigin& origin) const {
  return origin.origin == context_.self && origin.incarnation == context_.incarnation;
}

void WriteAuditor::on_write(const group::RequestOrigin& origin, const tree::WriteCommand& write,
                            const tree::Reply& reply) const {
  if (!is_own(origin)) {
    return;
  }
  const tree::Tree& tree = store_.tree();
  AuditedWrite audited{.session = write.session, .identities = write.identities, .zxid = reply.zxid};
  if (!tree.changes().empty()) {
    audited.events = applied_events(tree, changing_requests_of(write.operation, write.body));
  } else if (write.operation == std::to_underlying(Operation::close_session)) {
    if (tree.has_owned(write.session)) {
      audited.events = {{.operation = "closeSession"}};
    }
  } else if (write.session != 0 && has_failed(write, reply)) {
    audited.result = AuditResult::failure;
    audited.kind = AuditKind::refusal;
    audited.events = failed_events(write.operation, write.body);
  }
  report_(audited);
}

void WriteAuditor::on_ephemeral_deleted(std::int64_t session, std::int64_t zxid, ByteView path) const {
  report_({.session = session,
           .zxid = zxid,
           .events = {{.operation = "ephemeralZNodeDeletionOnSessionCloseOrExpire", .path = path}}});
}

void WriteAuditor::on_command_applied(const group::RequestOrigin& origin) {
  while (is_own(origin) && abandoned_.take(origin.number)) {
  }
}

void WriteAuditor::on_abandoned(Ticket ticket, Write write) {
  const service::Request* const request = engine_.find_waiting(ticket);  // null if it has timed out
  if (request == nullptr || request->may_be_appended()) {
    const std::size_t bytes = write.body.size();
    abandoned_.add(ticket, std::move(write), bytes);
  }
}

void WriteAuditor::on_ended(const Write& write, AuditResult result) const {
  AuditedWrite audited{.result = result, .session = write.session, .identities = *write.identities};
  const std::vector<WriteRequest> requests = changing_requests_of(write.operation, write.body.view());
  const tree::Caller caller(*write.identities, skips_acl_);
  const auto is_permitted = [&](const WriteRequest& one) { return may_cause_change(store_.tree(), caller, one); };
  if (result == AuditResult::success ||
      (result == AuditResult::unknown && std::ranges::any_of(requests, is_permitted))) {
    audited.events = requested_events(requests);
  } else {
    audited.kind = AuditKind::refusal;
    audited.events = failed_events(write.operation, write.body.view());
  }
  if (write.operation == std::to_underlying(Operation::reconfigure)) {
    tree::JuteReader lists(write.body.view());
    AuditEvent& event = audited.events.front();
    event.joining = lists.string();
    event.leaving = lists.string();
    event.new_members = lists.string();
  }
  report_(audited);
}

}  // namespace quorate::zookeeper
