#include "etcd/wire/request.h"

#include "etcd/wire/field_numbers.h"

namespace quorate::etcd::wire {
namespace {

bool merge(ByteView bytes, RangeRequest& out) {
  using Field = numbers::RangeRequest;
  codec::FieldReader field(bytes);
  while (field.next()) {
    if (field.type() == codec::WireType::bytes) {
      switch (field.number()) {
        case Field::kKey: out.key = field.bytes(); break;
        case Field::kRangeEnd: out.range_end = field.bytes(); break;
        default: break;
      }
    } else if (field.type() == codec::WireType::varint) {
      switch (field.number()) {
        case Field::kLimit: out.limit = field.int64(); break;
        case Field::kRevision: out.revision = field.int64(); break;
        case Field::kSortOrder: out.sort_order = field.int32(); break;
        case Field::kSortTarget: out.sort_target = field.int32(); break;
        case Field::kSerializable: out.serializable = field.boolean(); break;
        case Field::kKeysOnly: out.keys_only = field.boolean(); break;
        case Field::kCountOnly: out.count_only = field.boolean(); break;
        case Field::kMinModRevision: out.min_mod_revision = field.int64(); break;
        case Field::kMaxModRevision: out.max_mod_revision = field.int64(); break;
        case Field::kMinCreateRevision: out.min_create_revision = field.int64(); break;
        case Field::kMaxCreateRevision: out.max_create_revision = field.int64(); break;
        default: break;
      }
    }
  }
  return field.ok();
}

bool merge(ByteView bytes, PutRequest& out) {
  using Field = numbers::PutRequest;
  return codec::read_fields<Field::kKey, Field::kValue, Field::kLease, Field::kPrevKv, Field::kIgnoreValue,
                            Field::kIgnoreLease>(bytes, out.key, out.value, out.lease, out.prev_kv, out.ignore_value,
                                                 out.ignore_lease);
}

bool merge(ByteView bytes, DeleteRangeRequest& out) {
  using Field = numbers::DeleteRangeRequest;
  return codec::read_fields<Field::kKey, Field::kRangeEnd, Field::kPrevKv>(bytes, out.key, out.range_end, out.prev_kv);
}

bool merge(ByteView bytes, CompareRequest& out) {
  using Field = numbers::Compare;
  constexpr std::int32_t kTargetOf[] = {CompareRequest::version, CompareRequest::create, CompareRequest::mod,
                                        CompareRequest::value, CompareRequest::lease};
  codec::FieldReader field(bytes);
  while (field.next()) {
    const std::uint32_t number = field.number();
    if (field.type() == codec::WireType::varint) {
      if (number == Field::kResult) {
        out.result = field.int32();
      } else if (number == Field::kTarget) {
        out.target = field.int32();
      } else if (number == Field::kVersion || number == Field::kCreateRevision || number == Field::kModRevision ||
                 number == Field::kLease) {
        out.operand_of = kTargetOf[number - Field::kVersion];
        out.operand = field.int64();
      }
    } else if (field.type() == codec::WireType::bytes) {
      if (number == Field::kKey) {
        out.key = field.bytes();
      } else if (number == Field::kValue) {
        out.operand_of = CompareRequest::value;
        out.operand_value = field.bytes();
      } else if (number == Field::kRangeEnd) {
        out.range_end = field.bytes();
      }
    }
  }
  return field.ok();
}

/// True if protobuf would accept the transaction, including all nested ones.
bool check_txn(ByteView bytes, int depth);

bool check_op(ByteView bytes, int depth) {
  if (depth > codec::kMaxMessageDepth) {
    return false;
  }
  codec::FieldReader field(bytes);
  while (field.next()) {
    bool good = true;
    if (field.is_bytes(numbers::RequestOp::kRequestRange)) {
      RangeRequest ignored;
      good = merge(field.bytes(), ignored);
    } else if (field.is_bytes(numbers::RequestOp::kRequestPut)) {
      PutRequest ignored;
      good = merge(field.bytes(), ignored);
    } else if (field.is_bytes(numbers::RequestOp::kRequestDeleteRange)) {
      DeleteRangeRequest ignored;
      good = merge(field.bytes(), ignored);
    } else if (field.is_bytes(numbers::RequestOp::kRequestTxn)) {
      good = check_txn(field.bytes(), depth + 1);
    }
    if (!good) {
      return false;
    }
  }
  return field.ok();
}

bool check_txn(ByteView bytes, int depth) {
  if (depth > codec::kMaxMessageDepth) {
    return false;
  }
  codec::FieldReader field(bytes);
  while (field.next()) {
    bool good = true;
    if (field.is_bytes(numbers::TxnRequest::kCompare)) {
      CompareRequest ignored;
      good = merge(field.bytes(), ignored);
    } else if (field.is_bytes(numbers::TxnRequest::kSuccess) || field.is_bytes(numbers::TxnRequest::kFailure)) {
      good = check_op(field.bytes(), depth + 1);
    }
    if (!good) {
      return false;
    }
  }
  return field.ok();
}

}  // namespace

TxnFields::TxnFields(ByteView source, std::uint32_t member, std::size_t offset, std::uint32_t wanted)
    : outer_(source, offset),
      inner_(member == 0 ? codec::FieldReader(source) : codec::FieldReader()),
      member_(member),
      wanted_(wanted) {}

bool TxnFields::next_bytes(ByteView& element) {
  while (true) {
    while (inner_.next()) {
      if (inner_.is_bytes(wanted_)) {
        element = inner_.bytes();
        return true;
      }
    }
    if (member_ == 0) {
      return false;
    }
    bool found = false;
    while (!found && outer_.next()) {
      found = outer_.is_bytes(member_);
    }
    if (!found) {
      return false;
    }
    inner_ = codec::FieldReader(outer_.bytes());
  }
}

bool TxnFields::next(CompareRequest& out) {
  ByteView element;
  if (!next_bytes(element)) {
    return false;
  }
  out = CompareRequest{};
  return merge(element, out);
}

bool TxnFields::next(RequestOp& out) {
  ByteView element;
  if (!next_bytes(element)) {
    return false;
  }
  out = RequestOp{};
  codec::FieldReader field(element);
  while (field.next()) {
    if (field.type() != codec::WireType::bytes || field.number() > numbers::RequestOp::kRequestTxn) {
      continue;
    }
    const auto kind = static_cast<RequestOp::Kind>(field.number());
    if (kind != out.kind) {
      out = RequestOp{};
      out.kind = kind;
      out.txn = TxnRequest(element, numbers::RequestOp::kRequestTxn, field.field_offset());
    }
    switch (kind) {
      case RequestOp::Kind::range: (void)merge(field.bytes(), out.range); break;
      case RequestOp::Kind::put: (void)merge(field.bytes(), out.put); break;
      case RequestOp::Kind::delete_range: (void)merge(field.bytes(), out.delete_range); break;
      case RequestOp::Kind::txn:
      case RequestOp::Kind::none: break;
    }
  }
  return true;
}

std::size_t TxnRequest::count(std::uint32_t wanted) const {
  std::size_t total = 0;
  ByteView element;
  for (TxnFields fields(source_, member_, offset_, wanted); fields.next_bytes(element);) {
    ++total;
  }
  return total;
}

bool read_request(ByteView bytes, RangeRequest& out) {
  out = RangeRequest{};
  return merge(bytes, out);
}

bool read_request(ByteView bytes, PutRequest& out) {
  out = PutRequest{};
  return merge(bytes, out);
}

bool read_request(ByteView bytes, DeleteRangeRequest& out) {
  out = DeleteRangeRequest{};
  return merge(bytes, out);
}

bool read_request(ByteView bytes, TxnRequest& out) {
  out = TxnRequest(bytes, 0, 0);
  return check_txn(bytes, 0);
}

bool read_request(ByteView bytes, CompactionRequest& out) {
  using Field = numbers::CompactionRequest;
  out = CompactionRequest{};
  return codec::read_fields<Field::kRevision, Field::kPhysical>(bytes, out.revision, out.physical);
}

bool read_request(ByteView bytes, LeaseGrantRequest& out) {
  using Field = numbers::LeaseGrantRequest;
  out = LeaseGrantRequest{};
  return codec::read_fields<Field::kTtl, Field::kId>(bytes, out.ttl, out.id);
}

bool read_request(ByteView bytes, LeaseRevokeRequest& out) {
  out = LeaseRevokeRequest{};
  return codec::read_fields<numbers::LeaseRevokeRequest::kId>(bytes, out.id);
}

bool read_request(ByteView bytes, AlarmRequest& out) {
  using Field = numbers::AlarmRequest;
  out = AlarmRequest{};
  return codec::read_fields<Field::kAction, Field::kMemberId, Field::kAlarm>(bytes, out.action, out.member, out.alarm);
}

}  // namespace quorate::etcd::wire
