#include "etcd/files/backup/wal_commands.h"

#include <algorithm>
#include <string>
#include <utility>

#include "codec/field_list.h"
#include "codec/proto_fields.h"
#include "codec/sha256.h"
#include "etcd/auth/caller.h"
#include "etcd/store/command.h"
#include "etcd/wire/request.h"
#include "group/state_machine/command.h"

namespace quorate::etcd::backup {
namespace {

// The fields of etcdserverpb.InternalRaftRequest.
constexpr std::uint32_t kId = 1;
// In an entry that is an unwrapped v2 API request, this field number holds the request's method.
constexpr std::uint32_t kVersion2 = 2;
constexpr std::uint32_t kRange = 3;
constexpr std::uint32_t kPut = 4;
constexpr std::uint32_t kDeleteRange = 5;
constexpr std::uint32_t kTxn = 6;
constexpr std::uint32_t kCompaction = 7;
constexpr std::uint32_t kLeaseGrant = 8;
constexpr std::uint32_t kLeaseRevoke = 9;
constexpr std::uint32_t kAlarm = 10;
constexpr std::uint32_t kLeaseCheckpoint = 11;  // records a lease's remaining TTL, which an import does not preserve
constexpr std::uint32_t kHeader = 100;
constexpr std::uint32_t kFirstOfAuth = 1000;
constexpr std::uint32_t kLastOfAuth = 1299;
constexpr std::uint32_t kFirstOfVersions = 1300;  // start of the requests that set the cluster version or member names
constexpr std::uint32_t kLastOfVersions = 9999;

Buffer command(store::CommandKind kind, ByteView request, std::uint64_t decided = 0) {
  return group::encode_command({.kind = std::to_underlying(kind), .request = {}, .time = {}, .decided = decided},
                               request);
}

Buffer command(const auth::Caller& caller, store::CommandKind kind, ByteView request, std::uint64_t decided = 0) {
  if (caller.kind == auth::Caller::Kind::anonymous) {
    return command(kind, request, decided);
  }
  const Buffer inner = auth::encode({.caller = caller, .kind = std::to_underlying(kind), .request = request});
  return command(store::CommandKind::as_caller, inner.view(), decided);
}

/// Builds a command that bypasses permission checks. etcd checks permissions for these requests before it logs them, so
/// its log contains only authorized ones.
Buffer allowed(store::CommandKind kind, ByteView request, std::uint64_t decided = 0) {
  return command(auth::Caller::node(), kind, request, decided);
}

/// etcdserverpb.RequestHeader
struct Header {
  std::uint64_t id = 0;
  auth::Caller caller;
};

Header read_header(ByteView bytes) {
  Header header;
  (void)codec::decode_into(
      bytes, header, [](auto& field, auto& one) { field.in_order(one.id, one.caller.user, one.caller.revision); });
  if (!header.caller.user.empty()) {
    header.caller.kind = auth::Caller::Kind::user;
  }
  return header;
}

/// Returns a bcrypt salt that is unique to the entry, equal on all importing members, and independent of the password.
std::string salt_of(const EtcdEntry& entry, const Header& header) {
  return codec::sha256(std::to_string(entry.term) + "/" + std::to_string(entry.index) + "/" + std::to_string(header.id))
      .substr(0, 16);
}

std::unexpected<Error> cannot_convert(const EtcdEntry& entry, const std::string& what) {
  return fail(ErrorCode::invalid, "entry " + std::to_string(entry.index) + " of etcd's log " + what);
}

enum class Puts : std::uint8_t { none, direct, only_nested };

Puts puts_of(const wire::TxnRequest& txn) {
  bool has_nested = false;
  for (const bool branch : {true, false}) {
    wire::RequestOp op;
    for (wire::TxnFields ops = txn.branch(branch); ops.next(op);) {
      if (op.kind == wire::RequestOp::Kind::put) {
        return Puts::direct;
      }
      has_nested = has_nested || (op.kind == wire::RequestOp::Kind::txn && puts_of(op.txn) != Puts::none);
    }
  }
  return has_nested ? Puts::only_nested : Puts::none;
}

}  // namespace

bool changes_alarms(const EtcdEntry& entry) {
  ByteView request;
  wire::AlarmRequest alarm;
  if (entry.changes_members || !codec::read_fields<kAlarm>(entry.data, request)) {
    return false;
  }
  return wire::read_request(request, alarm) && alarm.action != wire::AlarmRequest::get;
}

bool EtcdCommands::is_corrupt() const { return has_alarm(wire::AlarmRequest::corrupt); }

bool EtcdCommands::has_alarm(std::int32_t type) const {
  return std::ranges::count(alarms_, type, &Alarms::value_type::first) != 0;
}

Result<std::optional<Buffer>> EtcdCommands::convert(const EtcdEntry& entry) {
  if (entry.changes_members || entry.data.empty()) {
    return std::nullopt;
  }
  codec::FieldReader fields(entry.data);
  std::uint32_t number = 0;
  ByteView request;
  Header header;
  while (fields.next()) {
    if (fields.is_bytes(kVersion2)) {
      // Skip v2 requests. They are normal: etcd 3.4 and 3.5 log one at each start, to publish the member's name.
      return std::nullopt;
    }
    if (fields.is_bytes(kHeader)) {
      header = read_header(fields.bytes());
    } else if (fields.number() != kId) {
      number = fields.number();
      request = fields.bytes();
    }
  }
  if (!fields.ok()) {
    return fail(ErrorCode::corrupt, "entry " + std::to_string(entry.index) + " of etcd's log is not readable");
  }
  const bool is_about_versions = number >= kFirstOfVersions && number <= kLastOfVersions;
  const bool is_kv_or_lease_write = number >= kPut && number <= kLeaseRevoke;
  if (is_about_versions || (is_kv_or_lease_write && is_corrupt())) {
    return std::nullopt;
  }
  const bool no_space = has_alarm(wire::AlarmRequest::no_space);
  switch (number) {
    case kPut: return no_space ? std::nullopt : std::optional(command(header.caller, store::CommandKind::put, request));
    case kDeleteRange: return command(header.caller, store::CommandKind::delete_range, request);
    case kTxn: {
      wire::TxnRequest txn;
      const Puts refused = no_space && wire::read_request(request, txn) ? puts_of(txn) : Puts::none;
      if (refused == Puts::only_nested && !refuses_nested_puts_.has_value()) {
        return cannot_convert(entry, "is a nested transaction during the NOSPACE alarm");
      }
      return refused == Puts::direct || (refused == Puts::only_nested && *refuses_nested_puts_)
                 ? std::nullopt
                 : std::optional(command(header.caller, store::CommandKind::txn, request));
    }
    case kCompaction: return allowed(store::CommandKind::compact, request);
    case kLeaseGrant: {
      wire::LeaseGrantRequest lease;
      if (!wire::read_request(request, lease)) {
        return cannot_convert(entry, "is not readable");
      }
      const auto ttl = static_cast<std::uint64_t>(lease.ttl);
      return no_space ? std::nullopt : std::optional(allowed(store::CommandKind::lease_grant, request, ttl));
    }
    case kLeaseRevoke: return command(header.caller, store::CommandKind::lease_revoke, request);
    case kAlarm: {
      wire::AlarmRequest alarm;
      if (!wire::read_request(request, alarm)) {
        return cannot_convert(entry, "is not readable");
      }
      if (alarm.action == wire::AlarmRequest::activate) {
        alarms_.emplace(alarm.alarm, alarm.member);
      } else if (alarm.action == wire::AlarmRequest::deactivate) {
        alarms_.erase({alarm.alarm, alarm.member});
      }
      return std::nullopt;
    }
    case 0:
    case kRange:
    case kLeaseCheckpoint: return std::nullopt;
    default: break;
  }
  if (number >= kFirstOfAuth && number <= kLastOfAuth) {
    AuthConversion conversion = convert_auth_request(number, request, salt_of(entry, header), hash_);
    switch (conversion.outcome) {
      case AuthConversion::Outcome::command:
        return command(header.caller, store::CommandKind::auth, conversion.request.view());
      case AuthConversion::Outcome::no_effect: return std::nullopt;
      case AuthConversion::Outcome::malformed: return cannot_convert(entry, "is not readable");
      case AuthConversion::Outcome::unknown: break;
    }
  }
  return cannot_convert(entry, "has the unknown request " + std::to_string(number));
}

}  // namespace quorate::etcd::backup
