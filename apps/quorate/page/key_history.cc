#include "page/key_history.h"

#include <algorithm>
#include <charconv>
#include <memory>
#include <optional>
#include <vector>

#include "codec/proto_fields.h"
#include "codec/writer.h"
#include "net/client/rpc_client.h"
#include "server/command_line/json.h"

namespace quorate {
namespace {

constexpr std::string_view kRange = "/etcdserverpb.KV/Range";

struct KeyLine {
  std::string key;
  std::string value;
  std::int64_t created = 0;
  std::int64_t revision = 0;
  std::int64_t version = 0;
  std::int64_t lease = 0;
};

struct RangeAnswer {
  std::int64_t revision = 0;
  std::vector<KeyLine> keys;
  bool more = false;
  std::int64_t count = 0;
};

/// A serializable RangeRequest. `end`: empty for one key.
struct RangeRequest {
  std::string key;
  std::string end;
  std::int64_t revision = 0;
  std::int64_t limit = 0;
  bool keys_only = false;

  [[nodiscard]] std::string encode() const {
    codec::Writer out;
    const auto bytes = [&out](std::uint32_t field, std::string_view value) {
      out.varint(field << 3U | 2U);
      out.sized_bytes(value);
    };
    const auto number = [&out](std::uint32_t field, std::int64_t value) {
      out.varint(field << 3U);
      out.varint(static_cast<std::uint64_t>(value));
    };
    bytes(1, key);
    bytes(2, end);
    number(3, limit);
    number(4, revision);
    number(7, 1);
    number(8, keys_only ? 1 : 0);
    return out.take();
  }
};

bool read_key(std::string_view message, KeyLine& line) {
  codec::FieldReader fields(message);
  while (fields.next()) {
    switch (fields.number()) {
      case 1: line.key = fields.bytes(); break;
      case 2: line.created = fields.int64(); break;
      case 3: line.revision = fields.int64(); break;
      case 4: line.version = fields.int64(); break;
      case 5: line.value = fields.bytes(); break;
      case 6: line.lease = fields.int64(); break;
      default: break;
    }
  }
  return fields.ok();
}

std::int64_t read_revision(std::string_view header) {
  codec::FieldReader fields(header);
  while (fields.next()) {
    if (fields.is_varint(3)) {
      return fields.int64();
    }
  }
  return 0;
}

std::optional<RangeAnswer> read_range(std::string_view message) {
  RangeAnswer answer;
  codec::FieldReader fields(message);
  bool ok = true;
  while (ok && fields.next()) {
    switch (fields.number()) {
      case 1: answer.revision = read_revision(fields.bytes()); break;
      case 2: ok = read_key(fields.bytes(), answer.keys.emplace_back()); break;
      case 3: answer.more = fields.boolean(); break;
      case 4: answer.count = fields.int64(); break;
      default: break;
    }
  }
  return ok && fields.ok() ? std::optional(std::move(answer)) : std::nullopt;
}

Result<RangeAnswer> ask_range(client::RpcClient& client, const RangeRequest& request) {
  std::optional<RangeAnswer> answer;
  QUORATE_TRY(client.call(kRange, request.encode(), [&answer](std::string_view message) {
    answer = read_range(message);
    return Status();
  }));
  return answer ? Result<RangeAnswer>(std::move(*answer)) : fail(ErrorCode::invalid, "the node's answer is invalid");
}

Result<std::unique_ptr<client::RpcClient>> connect(const std::string& endpoint, const client::Security& security,
                                                   int timeout_ms) {
  const Result<client::Endpoint> where = client::Endpoint::parse(endpoint, security);
  QUORATE_TRY(where);
  Result<client::Socket> socket = client::connect_to(*where, timeout_ms);
  if (!socket) {
    return std::unexpected(socket.error());
  }
  return std::make_unique<client::RpcClient>(std::move(*socket), *where);
}

/// The first key after all keys with this prefix; "\0" if there is none, which means the end of the store.
std::string end_of_prefix(std::string prefix) {
  while (prefix.ends_with('\xFF')) {
    prefix.pop_back();
  }
  if (prefix.empty()) {
    return std::string(1, '\0');
  }
  ++prefix.back();
  return prefix;
}

json::Object describe_key(const KeyLine& line) {
  json::Object out;
  out.add("revision", std::to_string(line.revision))
      .add("created", std::to_string(line.created))
      .add("version", std::to_string(line.version));
  char lease[17] = "";
  std::to_chars(lease, lease + 16, static_cast<std::uint64_t>(line.lease), 16);
  return out.add("lease", json::text(line.lease == 0 ? "" : lease));
}

}  // namespace

std::string bytes_of_hex(std::string_view text) {
  std::string bytes;
  for (; text.size() >= 2; text.remove_prefix(2)) {
    unsigned byte = 0;
    if (std::from_chars(text.data(), text.data() + 2, byte, 16).ptr != text.data() + 2) {
      break;
    }
    bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

Result<std::string> KeyReader::list(const KeyList& wanted) const {
  const Result<std::unique_ptr<client::RpcClient>> client = connect(endpoint_, security_, timeout_ms_);
  if (!client) {
    return std::unexpected(client.error());
  }
  const std::string begin = wanted.after.empty() ? wanted.prefix : wanted.after + '\0';
  const Result<RangeAnswer> answer = ask_range(**client, {.key = begin.empty() ? std::string(1, '\0') : begin,
                                                          .end = end_of_prefix(wanted.prefix),
                                                          .revision = wanted.revision,
                                                          .limit = kPageKeys,
                                                          .keys_only = true});
  if (!answer) {
    return std::unexpected(answer.error());
  }
  std::vector<std::string> keys;
  for (const KeyLine& line : answer->keys) {
    keys.push_back(describe_key(line).add("key", json::text(json::hex(line.key))).done());
  }
  return json::Object()
      .add("revision", std::to_string(answer->revision))
      .add("count", std::to_string(answer->count))
      .add("more", json::boolean(answer->more))
      .add("keys", json::list(keys))
      .done();
}

Result<std::string> KeyReader::history(const std::string& key, std::int64_t revision) const {
  const Result<std::unique_ptr<client::RpcClient>> client = connect(endpoint_, security_, timeout_ms_);
  if (!client) {
    return std::unexpected(client.error());
  }
  std::vector<std::string> versions;
  std::string ended;
  std::int64_t newest = 0;
  for (std::int64_t at = revision; ended.empty();) {
    const Result<RangeAnswer> answer = ask_range(**client, {.key = key, .end = "", .revision = at});
    if (!answer && versions.empty()) {
      return std::unexpected(answer.error());
    }
    if (!answer) {
      ended = "older versions were compacted";
      break;
    }
    newest = std::max(newest, answer->revision);
    if (answer->keys.empty()) {
      ended = versions.empty() ? "there is no such key at this revision" : "it was created here";
      break;
    }
    const KeyLine& line = answer->keys.front();
    versions.push_back(describe_key(line)
                           .add("value", json::text(json::hex(std::string_view(line.value).substr(0, kMostValueBytes))))
                           .add("bytes", std::to_string(line.value.size()))
                           .done());
    at = line.revision - 1;
    ended = line.version == 1 || at == 0       ? "it was created here"
            : versions.size() >= kMostVersions ? "there are older versions"
                                               : "";
  }
  return json::Object()
      .add("revision", std::to_string(newest))
      .add("versions", json::list(versions))
      .add("ended", json::text(ended))
      .done();
}

}  // namespace quorate
