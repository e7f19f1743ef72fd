#include "page/key_history.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "base/text.h"
#include "codec/json.h"
#include "etcd/rpc.pb.h"
#include "net/client/rpc_client.h"

namespace quorate {
namespace {

constexpr std::string_view kRange = "/etcdserverpb.KV/Range";

Result<etcdserverpb::RangeResponse> ask_range(client::RpcClient& client, const std::string& key, std::int64_t revision,
                                              etcdserverpb::RangeRequest request = {}) {
  request.set_key(key);
  request.set_revision(revision);
  request.set_serializable(true);
  etcdserverpb::RangeResponse response;
  bool is_valid = false;
  QUORATE_TRY(client.call(kRange, request.SerializeAsString(), [&](std::string_view message) {
    is_valid = response.ParseFromArray(message.data(), static_cast<int>(message.size()));
    return Status();
  }));
  if (!is_valid) {
    return fail(ErrorCode::invalid, "the node's answer is invalid");
  }
  return response;
}

Result<std::unique_ptr<client::RpcClient>> connect(const std::string& endpoint, const client::Security& security,
                                                   int timeout_ms) {
  const Result<client::Endpoint> where = client::Endpoint::parse(endpoint, security);
  QUORATE_TRY(where);
  Result<client::Socket> socket = client::connect_to(*where, timeout_ms);
  QUORATE_TRY(socket);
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

json::Object describe_key(const mvccpb::KeyValue& line) {
  return json::Object()
      .number("revision", line.mod_revision())
      .number("created", line.create_revision())
      .number("version", line.version())
      .text("lease", line.lease() == 0 ? "" : hex(static_cast<std::uint64_t>(line.lease())));
}

}  // namespace

Result<std::string> KeyReader::list(const KeyList& wanted) const {
  const Result<std::unique_ptr<client::RpcClient>> client = connect(endpoint_, security_, timeout_ms_);
  QUORATE_TRY(client);
  const std::string begin = wanted.after.empty() ? wanted.prefix : wanted.after + '\0';
  etcdserverpb::RangeRequest page;
  page.set_range_end(end_of_prefix(wanted.prefix));
  page.set_limit(kPageKeys);
  page.set_keys_only(true);
  const auto answer = ask_range(**client, begin.empty() ? std::string(1, '\0') : begin, wanted.revision, page);
  QUORATE_TRY(answer);
  std::vector<std::string> keys;
  for (const mvccpb::KeyValue& line : answer->kvs()) {
    keys.push_back(describe_key(line).text("key", bytes_to_hex(line.key())).done());
  }
  return json::Object()
      .number("revision", answer->header().revision())
      .number("count", answer->count())
      .flag("more", answer->more())
      .add("keys", json::list(keys))
      .done();
}

Result<std::string> KeyReader::history(const std::string& key, std::int64_t revision) const {
  const Result<std::unique_ptr<client::RpcClient>> client = connect(endpoint_, security_, timeout_ms_);
  QUORATE_TRY(client);
  std::vector<std::string> versions;
  std::string ended;
  std::int64_t newest = 0;
  for (std::int64_t at = revision; ended.empty();) {
    const auto answer = ask_range(**client, key, at);
    if (!answer && versions.empty()) {
      return std::unexpected(answer.error());
    }
    if (!answer) {
      ended = "older versions were compacted";
      break;
    }
    newest = std::max(newest, answer->header().revision());
    if (answer->kvs().empty()) {
      ended = versions.empty() ? "there is no such key at this revision" : "it was created here";
      break;
    }
    const mvccpb::KeyValue& line = answer->kvs(0);
    versions.push_back(describe_key(line)
                           .text("value", bytes_to_hex(std::string_view(line.value()).substr(0, kMostValueBytes)))
                           .number("bytes", line.value().size())
                           .done());
    at = line.mod_revision() - 1;
    ended = line.version() == 1 || at == 0     ? "it was created here"
            : versions.size() >= kMostVersions ? "there are older versions"
                                               : "";
  }
  return json::Object().number("revision", newest).add("versions", json::list(versions)).text("ended", ended).done();
}

}  // namespace quorate
