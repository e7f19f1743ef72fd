#include "ui/key_history.h"

#include <algorithm>
#include <vector>

#include "base/text.h"
#include "codec/json.h"
#include "etcd/rpc.pb.h"
#include "etcd/wire/prefix.h"
#include "net/client/node_connection.h"

namespace quorate {
namespace {

constexpr std::string_view kRange = "/etcdserverpb.KV/Range";

Result<etcdserverpb::RangeResponse> fetch_range(client::NodeConnection& connection, const std::string& key,
                                                std::int64_t revision, etcdserverpb::RangeRequest request = {}) {
  request.set_key(key);
  request.set_revision(revision);
  request.set_serializable(true);
  const Result<std::string> message = connection.call(kRange, request.SerializeAsString());
  QUORATE_TRY(message);
  etcdserverpb::RangeResponse response;
  if (!response.ParseFromString(*message)) {
    return fail(ErrorCode::invalid, "the node sent a malformed response");
  }
  return response;
}

json::Object describe_key(const mvccpb::KeyValue& line) {
  return json::Object()
      .number("revision", line.mod_revision())
      .number("created", line.create_revision())
      .number("version", line.version())
      .text("lease", line.lease() == 0 ? "" : hex(static_cast<std::uint64_t>(line.lease())));
}

/// One entry of a key listing: a key, or a folder of keys with a common prefix.
struct ListedName {
  std::string name;
  bool is_folder = false;
  std::int64_t revision = 0;
  std::int64_t keys_left = 0;  ///< the number of keys under the listed prefix, starting at this entry
};

/// Appends the keys of `response` to `names`, grouping them into folders at the first slash after `prefix`. A slash at
/// the very start of a key does not count.
void add_listed_names(const etcdserverpb::RangeResponse& response, const std::string& prefix,
                      std::vector<ListedName>& names) {
  std::int64_t keys_left = response.count();
  for (const mvccpb::KeyValue& line : response.kvs()) {
    const std::size_t slash = line.key().find('/', std::max<std::size_t>(prefix.size(), 1));
    const bool is_folder = slash != std::string::npos;
    const std::string name = is_folder ? line.key().substr(0, slash + 1) : line.key();
    if (names.empty() || names.back().name != name) {
      names.push_back({name, is_folder, line.mod_revision(), keys_left});
    }
    --keys_left;
  }
}

/// Formats one page of a key listing. The last element of `names` is omitted, because the next page begins with it.
std::string listed_names_as_json(const std::vector<ListedName>& names, std::int64_t revision) {
  std::vector<std::string> entries;
  for (std::size_t i = 0; i + 1 < names.size(); ++i) {
    const ListedName& one = names[i];
    entries.push_back(one.is_folder
                          ? json::Object()
                                .text("folder", bytes_to_hex(one.name))
                                .number("count", one.keys_left - names[i + 1].keys_left)
                                .done()
                          : json::Object().text("key", bytes_to_hex(one.name)).number("revision", one.revision).done());
  }
  return json::Object()
      .number("revision", revision)
      .number("count", names.front().keys_left)
      .text("next", bytes_to_hex(names.back().name))
      .add("entries", json::list(entries))
      .done();
}

}  // namespace

Result<std::string> KeyReader::list(const KeyList& wanted) const {
  Result<client::NodeConnection> connection =
      client::NodeConnection::open(endpoint_, security_, {.connect_timeout_ms = timeout_ms_});
  QUORATE_TRY(connection);
  std::string begin = std::max({wanted.prefix, wanted.from, std::string(1, '\0')});
  etcdserverpb::RangeRequest page;
  page.set_range_end(etcd::wire::end_of_prefix(wanted.prefix));
  page.set_limit(kPageKeys + 1);
  page.set_keys_only(true);
  std::vector<ListedName> names;
  std::int64_t revision = wanted.revision;
  for (int reads = 0; reads < kMaxReads && std::ssize(names) <= kPageKeys; ++reads) {
    const auto response = fetch_range(*connection, begin, revision, page);
    QUORATE_TRY(response);
    revision = revision == 0 ? response->header().revision() : revision;
    add_listed_names(*response, wanted.prefix, names);
    if (!response->more() || response->kvs().empty()) {
      names.emplace_back();
      break;
    }
    begin = names.back().is_folder ? etcd::wire::end_of_prefix(names.back().name) : names.back().name + '\0';
  }
  return listed_names_as_json(names, revision);
}

Result<std::string> KeyReader::history(const std::string& key, std::int64_t revision) const {
  Result<client::NodeConnection> connection =
      client::NodeConnection::open(endpoint_, security_, {.connect_timeout_ms = timeout_ms_});
  QUORATE_TRY(connection);
  std::vector<std::string> versions;
  std::string ended;
  std::int64_t newest = 0;
  for (std::int64_t at = revision; ended.empty();) {
    const auto response = fetch_range(*connection, key, at);
    if (!response && versions.empty()) {
      return std::unexpected(response.error());
    }
    if (!response) {
      ended = "older versions were compacted";
      break;
    }
    newest = std::max(newest, response->header().revision());
    if (response->kvs().empty()) {
      ended = versions.empty() ? "there is no such key at this revision" : "it was created here";
      break;
    }
    const mvccpb::KeyValue& line = response->kvs(0);
    versions.push_back(describe_key(line)
                           .text("value", bytes_to_hex(std::string_view(line.value()).substr(0, kMaxValueBytes)))
                           .number("bytes", line.value().size())
                           .done());
    at = line.mod_revision() - 1;
    if (line.version() == 1 || at == 0) {
      ended = "it was created here";
    } else if (versions.size() >= kMaxVersions) {
      ended = "there are older versions";
    }
  }
  return json::Object().number("revision", newest).add("versions", json::list(versions)).text("ended", ended).done();
}

}  // namespace quorate
