#include "etcd/api/audit_subject.h"

#include <initializer_list>
#include <string>
#include <vector>

#include "base/text.h"
#include "codec/proto_fields.h"
#include "etcd/api/protobuf_arena.h"
#include "etcd/wire/field_numbers.h"
#include "etcd/wire/request.h"
#include "quorate/membership.pb.h"
#include "service/change_request.h"

namespace quorate::etcd {
namespace {

namespace numbers = wire::numbers;

constexpr std::uint32_t kOperatorCallNameField = 1;  // see service::encode_operator_request()

using service::AuditKind;

/// A malformed message yields what precedes the error. The service refuses it, and the record says so.
template <std::uint32_t kNumber, class Value = ByteView>
Value field_of(ByteView message) {
  Value value{};
  static_cast<void>(codec::read_fields<kNumber>(message, value));
  return value;
}

/// Leases and members are in hexadecimal, as etcdctl prints them.
template <std::uint32_t kNumber>
std::string hex_field_of(ByteView message) {
  return hex(field_of<kNumber, std::uint64_t>(message));
}

/// The next occurrence of a repeated field.
std::optional<ByteView> next_element(codec::FieldReader& fields, std::uint32_t number) {
  while (fields.next()) {
    if (fields.is_bytes(number)) {
      return fields.bytes();
    }
  }
  return std::nullopt;
}

std::string enum_name(std::uint32_t value, std::initializer_list<const char*> names) {
  return value < names.size() ? std::string(names.begin()[value]) : std::to_string(value);
}

/// A JSON list that only counts its items once it is full. The list of an effect is never full.
class BoundedList {
 public:
  explicit BoundedList(AuditKind kind) : max_bytes_(kind == AuditKind::effect ? SIZE_MAX : 4U << 10) {}

  void add(const auto& make_item) {
    if (bytes_ >= max_bytes_) {
      ++omitted_;
      return;
    }
    bytes_ += items_.emplace_back(make_item()).size();
  }
  [[nodiscard]] bool empty() const { return items_.empty(); }
  void write(std::string_view name, json::Object& to) const {
    to.add(name, json::list(items_));
    if (omitted_ > 0) {
      to.number("omitted", omitted_);
    }
  }

 private:
  const std::size_t max_bytes_;
  std::vector<std::string> items_;
  std::size_t bytes_ = 0;
  std::size_t omitted_ = 0;
};

KeyChange change_of(const wire::PutRequest& put, bool is_conditional) {
  return {.is_put = true, .key = put.key, .lease = put.lease, .is_conditional = is_conditional};
}

KeyChange change_of(const wire::DeleteRangeRequest& deletion, bool is_conditional) {
  return {.key = deletion.key, .range_end = deletion.range_end, .is_conditional = is_conditional};
}

void visit_txn(const wire::TxnRequest& txn, bool is_conditional, const std::function<void(const KeyChange&)>& visit) {
  using Kind = wire::RequestOp::Kind;
  const bool compares = txn.compare_count() > 0;
  is_conditional |= compares;
  const auto visit_branch = [&](wire::TxnFields ops) {
    for (wire::RequestOp op; ops.next(op);) {
      if (op.kind == Kind::put) {
        visit(change_of(op.put, is_conditional));
      } else if (op.kind == Kind::delete_range) {
        visit(change_of(op.delete_range, is_conditional));
      } else if (op.kind == Kind::txn) {
        visit_txn(op.txn, is_conditional, visit);
      }
    }
  };
  visit_branch(txn.success());
  if (compares) {
    visit_branch(txn.failure());
  }
}

AuditSubject subject_of_refused_write(const AuditedRequest& audited) {
  BoundedList changes(audited.kind);
  visit_requested_changes(audited.audit, audited.request,
                          [&](const KeyChange& change) { changes.add([&] { return change.json(audited.kind); }); });
  AuditSubject subject{.only_reads = changes.empty()};
  changes.write("changes", subject.fields);
  return subject;
}

void add_audited_urls(ByteView request, std::uint32_t number, AuditKind kind, json::Object& to) {
  BoundedList urls(kind);
  codec::FieldReader fields(request);
  while (std::optional<ByteView> url = next_element(fields, number)) {
    if (const std::size_t at = url->rfind('@'); at != ByteView::npos) {
      url->remove_prefix(at);  // a password may precede the host
    }
    urls.add([&] { return json::untrusted(*url); });
  }
  urls.write("peer_urls", to);
}

void add_audited_voters(ByteView request, AuditKind kind, json::Object& to) {
  BoundedList voters(kind);
  google::protobuf::Arena arena;
  if (auto& message = make<quorate::v1::SetRequest>(arena); parse(message, request)) {
    for (const std::uint64_t id : message.voters()) {
      voters.add([id] { return json::text(hex(id)); });
    }
  }
  voters.write("voters", to);
}

/// Merges the occurrences of the permission as protobuf does. Otherwise a client could grant one and log another.
void add_audited_permission(ByteView request, AuditKind kind, json::Object& to) {
  using Field = numbers::Permission;
  std::uint32_t type = 0;
  ByteView key;
  ByteView range_end;
  codec::FieldReader fields(request);
  while (const std::optional<ByteView> permission =
             next_element(fields, numbers::AuthRoleGrantPermissionRequest::kPerm)) {
    static_cast<void>(
        codec::read_fields<Field::kPermType, Field::kKey, Field::kRangeEnd>(*permission, type, key, range_end));
  }
  add_audited_keys(key, range_end, kind, to.text("permission", enum_name(type, {"read", "write", "readwrite"})));
}

}  // namespace

std::string KeyChange::json(AuditKind kind) const {
  json::Object change;
  add_audited_keys(key, range_end, kind, change.text("op", is_put ? "put" : "delete"));
  if (lease != 0) {
    change.text("lease", hex(static_cast<std::uint64_t>(lease)));
  }
  if (deleted != 0) {
    change.number("deleted", deleted);
  }
  return is_conditional ? change.flag("conditional", true).done() : change.done();
}

void visit_requested_changes(Audit audit, ByteView request, const std::function<void(const KeyChange&)>& visit) {
  wire::PutRequest put;
  wire::DeleteRangeRequest deletion;
  wire::TxnRequest txn;
  if (audit == Audit::put && wire::read_request(request, put)) {
    visit(change_of(put, false));
  } else if (audit == Audit::delete_range && wire::read_request(request, deletion)) {
    visit(change_of(deletion, false));
  } else if (audit == Audit::txn && wire::read_request(request, txn)) {
    visit_txn(txn, false, visit);
  }
}

void add_audited_keys(ByteView key, ByteView range_end, AuditKind kind, json::Object& to) {
  service::add_audited_name("key", key, kind, to);
  if (!range_end.empty()) {
    service::add_audited_name("range_end", range_end, kind, to);
  }
}

// The field numbers are those of proto/etcd/rpc.proto and proto/quorate/membership.proto.
AuditSubject audit_subject(const AuditedRequest& audited) {
  const ByteView request = audited.request;
  const AuditKind kind = audited.kind;
  AuditSubject subject;
  json::Object& to = subject.fields;
  // The requests of one case have the same field numbers.
  switch (audited.audit) {
    case Audit::always:
    case Audit::snapshot:
    case Audit::denials: break;
    case Audit::range:
      add_audited_keys(field_of<numbers::RangeRequest::kKey>(request),
                       field_of<numbers::RangeRequest::kRangeEnd>(request), kind, to);
      break;
    case Audit::put:
    case Audit::delete_range:
    case Audit::txn: return kind == AuditKind::effect ? subject : subject_of_refused_write(audited);
    case Audit::compaction:
      to.number("compact_revision", field_of<numbers::CompactionRequest::kRevision, std::int64_t>(request));
      break;
    case Audit::lease_grant:
      to.text("lease", hex_field_of<numbers::LeaseGrantRequest::kId>(request));
      to.number("ttl", field_of<numbers::LeaseGrantRequest::kTtl, std::int64_t>(request));
      break;
    case Audit::lease_revoke: to.text("lease", hex_field_of<numbers::LeaseRevokeRequest::kId>(request)); break;
    case Audit::member_add:
      if (audited.response) {
        to.text("member", hex(service::read_member_response(*audited.response).value()));
      }
      add_audited_urls(request, numbers::MemberAddRequest::kPeerUrls, kind, to);
      if (field_of<numbers::MemberAddRequest::kIsLearner, bool>(request)) {
        to.flag("learner", true);
      }
      break;
    case Audit::member_update:
      add_audited_urls(request, numbers::MemberUpdateRequest::kPeerUrls, kind,
                       to.text("member", hex_field_of<numbers::MemberUpdateRequest::kId>(request)));
      break;
    case Audit::member: to.text("member", hex_field_of<numbers::MemberRemoveRequest::kId>(request)); break;
    case Audit::voters: add_audited_voters(request, kind, to); break;
    case Audit::alarm:
      subject.only_reads = field_of<numbers::AlarmRequest::kAction, std::int32_t>(request) == wire::AlarmRequest::get;
      to.text("action", enum_name(field_of<numbers::AlarmRequest::kAction, std::uint32_t>(request),
                                  {"get", "activate", "deactivate"}));
      to.text("member", hex_field_of<numbers::AlarmRequest::kMemberId>(request));
      to.text("alarm", enum_name(field_of<numbers::AlarmRequest::kAlarm, std::uint32_t>(request),
                                 {"NONE", "NOSPACE", "CORRUPT"}));
      break;
    case Audit::downgrade:
      to.text("action", enum_name(field_of<numbers::DowngradeRequest::kAction, std::uint32_t>(request),
                                  {"validate", "enable", "cancel"}));
      to.untrusted("version", field_of<numbers::DowngradeRequest::kVersion>(request));
      break;
    case Audit::login:
    case Audit::user: to.untrusted("target_user", field_of<numbers::AuthenticateRequest::kName>(request)); break;
    case Audit::user_role:
      to.untrusted("target_user", field_of<numbers::AuthUserGrantRoleRequest::kUser>(request))
          .untrusted("role", field_of<numbers::AuthUserGrantRoleRequest::kRole>(request));
      break;
    case Audit::role: to.untrusted("role", field_of<numbers::AuthRoleAddRequest::kName>(request)); break;
    case Audit::role_grant:
      add_audited_permission(request, kind,
                             to.untrusted("role", field_of<numbers::AuthRoleGrantPermissionRequest::kName>(request)));
      break;
    case Audit::role_revoke:
      add_audited_keys(field_of<numbers::AuthRoleRevokePermissionRequest::kKey>(request),
                       field_of<numbers::AuthRoleRevokePermissionRequest::kRangeEnd>(request), kind,
                       to.untrusted("role", field_of<numbers::AuthRoleRevokePermissionRequest::kRole>(request)));
      break;
    case Audit::inspection:
    case Audit::command: to.untrusted("call", field_of<kOperatorCallNameField>(request)); break;
  }
  return subject;
}

}  // namespace quorate::etcd
