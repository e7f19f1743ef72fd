#include "page/key_change.h"

#include <string_view>

#include "codec/proto_fields.h"
#include "codec/writer.h"
#include "net/client/rpc_client.h"

namespace quorate {
namespace {

/// A protobuf message; see proto/etcd/rpc.proto for the fields.
class MessageWriter {
 public:
  MessageWriter& number(std::uint32_t field, std::uint64_t value) {
    out_.varint(field << 3U);
    out_.varint(value);
    return *this;
  }
  MessageWriter& bytes(std::uint32_t field, std::string_view value) {
    out_.varint(field << 3U | 2U);
    out_.sized_bytes(value);
    return *this;
  }
  [[nodiscard]] std::string take() { return out_.take(); }

 private:
  codec::Writer out_;
};

/// A TxnRequest: compares the key's revision, then changes it.
std::string encode(const KeyChange& change) {
  constexpr std::uint64_t kModRevision = 2;  // Compare.CompareTarget
  const std::string compare = MessageWriter()
                                  .number(2, kModRevision)
                                  .bytes(3, change.key)
                                  .number(6, static_cast<std::uint64_t>(change.revision))
                                  .take();
  std::string operation;
  if (change.value) {
    MessageWriter put;
    put.bytes(1, change.key).bytes(2, *change.value);
    if (change.revision != 0) {
      put.number(6, 1);  // ignore_lease
    }
    operation = MessageWriter().bytes(2, put.take()).take();
  } else {
    operation = MessageWriter().bytes(3, MessageWriter().bytes(1, change.key).take()).take();
  }
  return MessageWriter().bytes(1, compare).bytes(2, operation).take();
}

bool read_succeeded(std::string_view response) {
  codec::FieldReader fields(response);
  while (fields.next()) {
    if (fields.is_varint(2)) {
      return fields.boolean();
    }
  }
  return false;
}

}  // namespace

Result<bool> change_key(const std::string& endpoint, const client::Security& security, int timeout_ms,
                        const KeyChange& change) {
  const Result<std::string> answer =
      client::call_node(endpoint, "/etcdserverpb.KV/Txn", encode(change), timeout_ms, security);
  return answer ? Result<bool>(read_succeeded(*answer)) : std::unexpected(answer.error());
}

}  // namespace quorate
