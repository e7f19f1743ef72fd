#include "etcd/api/audit_subject.h"

#include <initializer_list>
#include <string>
#include <vector>

#include "base/text.h"
#include "codec/proto_fields.h"
#include "etcd/api/protobuf_arena.h"
#include "etcd/wire/request.h"
#include "quorate/membership.pb.h"
#include "service/change_request.h"

namespace quorate::etcd {
namespace {

// Enough for two branches of 128 operations with the longest escaped keys.
constexpr std::size_t kMaxChangeListBytes = 3U << 20;
constexpr std::size_t kMaxAuditListBytes = 4U << 10;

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

/// A JSON list that only counts its items once it is full.
class BoundedList {
 public:
  explicit BoundedList(std::size_t max_bytes) : max_bytes_(max_bytes) {}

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

json::Object change_of(const wire::PutRequest& put) {
  json::Object change;
  change.text("op", "put").untrusted("key", put.key);
  if (put.lease != 0) {
    change.text("lease", hex(static_cast<std::uint64_t>(put.lease)));
  }
  return change;
}

json::Object change_of(const wire::DeleteRangeRequest& deletion, std::optional<ByteView> response) {
  json::Object change;
  add_audited_keys(deletion.key, deletion.range_end, change.text("op", "delete"));
  if (response) {
    change.number("deleted", field_of<2, std::int64_t>(*response));
  }
  return change;
}

void list_txn(const wire::TxnRequest& txn, std::optional<ByteView> response, bool is_conditional, BoundedList& to);

/// `response` is the TxnResponse, which has one ResponseOp for each operation.
void list_branch(wire::TxnFields ops, std::optional<ByteView> response, bool is_conditional, BoundedList& to) {
  using Kind = wire::RequestOp::Kind;
  const auto text_of_change = [is_conditional](json::Object change) {
    return is_conditional ? change.flag("conditional", true).done() : change.done();
  };
  codec::FieldReader results(response.value_or(ByteView()));
  for (wire::RequestOp op; ops.next(op);) {
    const std::optional<ByteView> result = next_element(results, 3);
    if (op.kind == Kind::put) {
      to.add([&] { return text_of_change(change_of(op.put)); });
    } else if (op.kind == Kind::delete_range) {
      to.add([&] { return text_of_change(change_of(op.delete_range, result.transform(&field_of<3>))); });
    } else if (op.kind == Kind::txn) {
      list_txn(op.txn, result.transform(&field_of<4>), is_conditional, to);
    }
  }
}

/// Lists the branch that was taken. If that is not known, it lists both, so that no write is missing.
void list_txn(const wire::TxnRequest& txn, std::optional<ByteView> response, bool is_conditional, BoundedList& to) {
  if (response) {
    list_branch(txn.branch(field_of<2, bool>(*response)), response, false, to);
  } else if (txn.compare_count() == 0) {
    list_branch(txn.success(), std::nullopt, is_conditional, to);
  } else {
    list_branch(txn.success(), std::nullopt, true, to);
    list_branch(txn.failure(), std::nullopt, true, to);
  }
}

AuditSubject subject_of_write(const AuditedRequest& audited) {
  BoundedList changes(audited.had_no_effect ? kMaxAuditListBytes : kMaxChangeListBytes);
  wire::PutRequest put;
  wire::DeleteRangeRequest deletion;
  wire::TxnRequest txn;
  if (audited.audit == Audit::put && wire::read_request(audited.request, put)) {
    changes.add([&] { return change_of(put).done(); });
  } else if (audited.audit == Audit::delete_range && wire::read_request(audited.request, deletion)) {
    changes.add([&] { return change_of(deletion, audited.response).done(); });
  } else if (audited.audit == Audit::txn && wire::read_request(audited.request, txn)) {
    list_txn(txn, audited.response, false, changes);
  }
  AuditSubject subject{.only_reads = changes.empty()};
  changes.write("changes", subject.fields);
  return subject;
}

void add_audited_urls(ByteView request, std::uint32_t number, json::Object& to) {
  BoundedList urls(kMaxAuditListBytes);
  codec::FieldReader fields(request);
  while (std::optional<ByteView> url = next_element(fields, number)) {
    if (const std::size_t at = url->rfind('@'); at != ByteView::npos) {
      url->remove_prefix(at);  // a password may precede the host
    }
    urls.add([&] { return json::untrusted(*url); });
  }
  urls.write("peer_urls", to);
}

void add_audited_voters(ByteView request, json::Object& to) {
  BoundedList voters(kMaxAuditListBytes);
  google::protobuf::Arena arena;
  if (auto& message = make<quorate::v1::SetRequest>(arena); parse(message, request)) {
    for (const std::uint64_t id : message.voters()) {
      voters.add([id] { return json::text(hex(id)); });
    }
  }
  voters.write("voters", to);
}

/// Merges the occurrences of the permission as protobuf does. Otherwise a client could grant one and log another.
void add_audited_permission(ByteView request, json::Object& to) {
  std::uint32_t type = 0;
  ByteView key;
  ByteView range_end;
  codec::FieldReader fields(request);
  while (const std::optional<ByteView> permission = next_element(fields, 2)) {
    static_cast<void>(codec::read_fields<1, 2, 3>(*permission, type, key, range_end));
  }
  add_audited_keys(key, range_end, to.text("permission", enum_name(type, {"read", "write", "readwrite"})));
}

}  // namespace

void add_audited_keys(ByteView key, ByteView range_end, json::Object& to) {
  to.untrusted("key", key);
  if (!range_end.empty()) {
    to.untrusted("range_end", range_end);
  }
}

// The field numbers are those of proto/etcd/rpc.proto and proto/quorate/membership.proto.
AuditSubject audit_subject(const AuditedRequest& audited) {
  const ByteView request = audited.request;
  AuditSubject subject;
  json::Object& to = subject.fields;
  switch (audited.audit) {
    case Audit::always:
    case Audit::snapshot:
    case Audit::denials: break;
    case Audit::range: add_audited_keys(field_of<1>(request), field_of<2>(request), to); break;
    case Audit::put:
    case Audit::delete_range:
    case Audit::txn: return subject_of_write(audited);
    case Audit::compaction: to.number("compact_revision", field_of<1, std::int64_t>(request)); break;
    case Audit::lease_grant:
      // Both messages have the id in field 2, but the request may leave the choice to the server.
      to.text("lease", hex_field_of<2>(audited.response.value_or(request)));
      to.number("ttl", field_of<1, std::int64_t>(request));
      break;
    case Audit::lease_revoke: to.text("lease", hex_field_of<1>(request)); break;
    case Audit::member_add:
      if (audited.response) {
        to.text("member", hex(service::read_member_response(*audited.response).value()));
      }
      add_audited_urls(request, 1, to);
      if (field_of<2, bool>(request)) {
        to.flag("learner", true);
      }
      break;
    case Audit::member_update: add_audited_urls(request, 2, to.text("member", hex_field_of<1>(request))); break;
    case Audit::member: to.text("member", hex_field_of<1>(request)); break;
    case Audit::voters: add_audited_voters(request, to); break;
    case Audit::alarm:
      subject.only_reads = field_of<1, std::int32_t>(request) == wire::AlarmRequest::get;
      to.text("action", enum_name(field_of<1, std::uint32_t>(request), {"get", "activate", "deactivate"}));
      to.text("member", hex_field_of<2>(request));
      to.text("alarm", enum_name(field_of<3, std::uint32_t>(request), {"NONE", "NOSPACE", "CORRUPT"}));
      break;
    case Audit::downgrade:
      to.text("action", enum_name(field_of<1, std::uint32_t>(request), {"validate", "enable", "cancel"}));
      to.untrusted("version", field_of<2>(request));
      break;
    case Audit::login:
    case Audit::user: to.untrusted("target_user", field_of<1>(request)); break;
    case Audit::user_role:
      to.untrusted("target_user", field_of<1>(request)).untrusted("role", field_of<2>(request));
      break;
    case Audit::role: to.untrusted("role", field_of<1>(request)); break;
    case Audit::role_grant: add_audited_permission(request, to.untrusted("role", field_of<1>(request))); break;
    case Audit::role_revoke:
      add_audited_keys(field_of<2>(request), field_of<3>(request), to.untrusted("role", field_of<1>(request)));
      break;
    case Audit::inspection:
    case Audit::command: to.untrusted("call", field_of<1>(request)); break;
  }
  return subject;
}

}  // namespace quorate::etcd
