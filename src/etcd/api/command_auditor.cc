#include "etcd/api/command_auditor.h"

#include <utility>

namespace quorate::etcd {
namespace {

using service::AuditKind;
using store::CommandKind;

constexpr std::size_t kChangeBytesPerRecord = 64U << 10;
/// A command that is applied after this many others became overdue has its client's address only in its first record.
constexpr std::size_t kMaxOverdueCommands = 16'384;

/// The head for a command whose call is not known. Only those that change keys get a record.
json::Object head_without_call(const store::Command& command, bool is_from_etcd) {
  json::Object head;
  if (!command.caller.user.empty()) {
    head.untrusted("user", command.caller.user);
  }
  if (is_from_etcd) {
    return head.text("operation", "Standby");
  }
  switch (static_cast<CommandKind>(command.header.kind)) {
    case CommandKind::put: return head.text("operation", "KV/Put");
    case CommandKind::delete_range: return head.text("operation", "KV/DeleteRange");
    case CommandKind::lease_revoke:
      return head.text("operation", store::expired_in(command.header).is_none() ? "Lease/LeaseRevoke" : "LeaseExpiry");
    default: return head.text("operation", "KV/Txn");
  }
}

bool only_changes_keys(Audit audit) {
  return audit == Audit::put || audit == Audit::delete_range || audit == Audit::txn;
}

}  // namespace

void CommandAuditor::Records::add(const KeyChange& change) {
  if (bytes_ >= kChangeBytesPerRecord) {
    write(/*is_last=*/false);
  }
  bytes_ += changes_.emplace_back(change.json(AuditKind::effect)).size();
}

void CommandAuditor::Records::write(bool is_last) {
  json::Object subject = subject_;
  if (has_changes()) {
    subject.add("changes", json::list(changes_));
  }
  if (++parts_ > 1 || !is_last) {
    subject.number("part", parts_).flag("more", !is_last);
  }
  sink_(AuditKind::effect, audit_record(head_, subject, result_));
  changes_.clear();
  bytes_ = 0;
}

CommandAuditor::CommandAuditor(const service::AuditSink& sink, const store::Store& store, const env::Clock& clock,
                               env::Loop& loop)
    : sink_(sink), store_(store), abandoned_(clock, loop, std::bind_front(&CommandAuditor::on_overdue, this)) {}

std::optional<CommandAuditor::Call> CommandAuditor::take(Ticket ticket) {
  auto found = submitted_.extract(ticket);
  return found ? std::move(found.mapped()) : abandoned_.take(ticket);
}

// ---- commands that are not applied

void CommandAuditor::on_call_ended(Ticket ticket, const AuditResult& result) {
  auto ended = submitted_.extract(ticket);
  if (!ended) {
    return;
  }
  if (result.is_refusal()) {
    record_refusal(ended.mapped(), result);
    return;
  }
  ended.mapped().error = result.error;
  const std::size_t bytes = ended.mapped().request.size();
  abandoned_.add(ticket, std::move(ended.mapped()), bytes);
}

void CommandAuditor::on_withdrawn(Ticket ticket) {
  if (const std::optional<Call> call = abandoned_.take(ticket)) {
    record_refusal(*call, {AuditResult::failure, call->error});
  }
}

/// The permissions may change before the command is applied. Its changes are recorded then, whatever this has said.
bool CommandAuditor::is_permitted(const Call& call) const {
  const auto allows = [&](CommandKind kind) {
    return store_.check_permission(call.client.caller(), kind, call.request.view()) == store::Failure::none;
  };
  switch (call.audit) {
    case Audit::put: return allows(CommandKind::put);
    case Audit::delete_range: return allows(CommandKind::delete_range);
    case Audit::txn: return allows(CommandKind::txn);
    case Audit::lease_revoke: return allows(CommandKind::lease_revoke);
    default: return store_.auth().check_root(call.client.caller()) == auth::AuthError::none;
  }
}

void CommandAuditor::on_overdue(Ticket ticket, Call call) {
  const AuditResult result{AuditResult::unknown, call.error};
  if (is_permitted(call)) {
    Records records(sink_, call.head, audit_subject({call.audit, call.request.view()}).fields, result);
    visit_requested_changes(call.audit, call.request.view(), std::bind_front(&Records::add, &records));
    records.finish();
  } else {
    record_refusal(call, result);
  }
  if (overdue_.size() >= kMaxOverdueCommands) {
    overdue_.erase(overdue_.begin());
  }
  overdue_.emplace(ticket, std::move(call.head));
}

void CommandAuditor::record_refusal(const Call& call, const AuditResult& result) const {
  const AuditSubject subject = audit_subject({call.audit, call.request.view(), std::nullopt, AuditKind::refusal});
  sink_(AuditKind::refusal, audit_record(call.head, subject.fields, result));
}

// ---- commands that are applied

const CommandAuditor::Call* CommandAuditor::find(Ticket ticket) const {
  const auto found = submitted_.find(ticket);
  return found != submitted_.end() ? &found->second : abandoned_.find(ticket);
}

void CommandAuditor::on_begin(const store::Command& command, std::int64_t revision, bool is_from_etcd) {
  const Ticket ticket = command.header.request.number;
  json::Object head;
  if (const Call* const call = find(ticket)) {
    head = call->head;
  } else if (const auto overdue = overdue_.find(ticket); overdue != overdue_.end()) {
    head = overdue->second;
  } else {
    head = head_without_call(command, is_from_etcd);
  }
  const bool revokes = command.header.kind == std::to_underlying(CommandKind::lease_revoke);
  applying_.emplace(sink_, std::move(head),
                    revokes ? audit_subject({Audit::lease_revoke, command.request}).fields : json::Object(),
                    AuditResult{.revision = revision});
}

void CommandAuditor::on_put(ByteView key, std::int64_t lease) {
  if (applying_) {
    applying_->add({.is_put = true, .key = key, .lease = lease});
  }
}

void CommandAuditor::on_deleted(ByteView key, ByteView range_end, std::int64_t count) {
  if (applying_) {
    applying_->add({.key = key, .range_end = range_end, .deleted = count});
  }
}

void CommandAuditor::on_applied(const store::Command& command, store::Failure failure, std::int64_t revision) {
  const std::optional<Call> call = take(command.header.request.number);
  overdue_.erase(command.header.request.number);
  if (applying_ && applying_->has_changes()) {
    applying_->finish();
  } else if (call && failure != store::Failure::none) {
    record_refusal(*call, AuditResult::of(status_of(failure)).as_refusal());
  } else if (call && !only_changes_keys(call->audit)) {
    // Only the command has the id that the server has chosen for a lease.
    const ByteView request = call->audit == Audit::lease_grant ? command.request : call->request.view();
    // Any user can grant and revoke leases without keys, even one without a role.
    const bool is_of_lease = call->audit == Audit::lease_grant || call->audit == Audit::lease_revoke;
    const bool is_root = store_.auth().check_root(call->client.caller()) == auth::AuthError::none;
    sink_(is_of_lease && !is_root ? AuditKind::access : AuditKind::effect,
          audit_record(call->head, audit_subject({call->audit, request}).fields, {.revision = revision}));
  }
  applying_.reset();
}

}  // namespace quorate::etcd
