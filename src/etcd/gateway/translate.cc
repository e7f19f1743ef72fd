#include "etcd/gateway/translate.h"

#include <memory>
#include <set>
#include <utility>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver.h>
#include <google/protobuf/util/type_resolver_util.h>

namespace quorate::etcd::gateway {
namespace {

namespace util = google::protobuf::util;

constexpr char kUrlPrefix[] = "type.googleapis.com";

util::TypeResolver& types() {
  static const std::unique_ptr<util::TypeResolver> kTypes(
      util::NewTypeResolverForDescriptorPool(kUrlPrefix, google::protobuf::DescriptorPool::generated_pool()));
  return *kTypes;
}

std::string url_of(const google::protobuf::Descriptor& type) {
  return std::string(kUrlPrefix) + "/" + std::string(type.full_name());
}

/// Collects the proto and JSON names of every bytes field in `type` and its nested messages. The name alone identifies
/// a bytes field, because no request also uses such a name for a string field.
void collect_bytes_fields(const google::protobuf::Descriptor& type, std::set<const void*>& seen,
                          std::set<std::string_view>& names) {
  if (!seen.insert(&type).second) {
    return;
  }
  for (int i = 0; i < type.field_count(); ++i) {
    const google::protobuf::FieldDescriptor& field = *type.field(i);
    if (field.type() == google::protobuf::FieldDescriptor::TYPE_BYTES) {
      names.insert({field.name(), field.json_name()});
    } else if (field.message_type() != nullptr) {
      collect_bytes_fields(*field.message_type(), seen, names);
    }
  }
}

/// Removes line breaks from base64 values. Tools such as `base64` wrap their output; Go's decoder skips the line
/// breaks, but protobuf's does not.
std::string without_breaks_in_base64(const google::protobuf::Descriptor& type, std::string_view json) {
  if (!json.contains("\\n") && !json.contains("\\r")) {
    return std::string(json);
  }
  std::set<const void*> seen;
  std::set<std::string_view> names;
  collect_bytes_fields(type, seen, names);
  std::string result;
  std::string_view last_string;
  char last_mark = 0;
  for (std::size_t at = 0; at < json.size(); ++at) {
    result += json[at];
    if (json[at] != '"') {
      last_mark = json[at] > ' ' ? json[at] : last_mark;
      continue;
    }
    const bool is_base64 = std::exchange(last_mark, '"') == ':' && names.contains(last_string);
    const std::size_t begin = ++at;
    while (at < json.size() && json[at] != '"') {
      const std::string_view one = json.substr(at, json[at] == '\\' ? 2 : 1);
      result += is_base64 && (one == "\\n" || one == "\\r") ? std::string_view() : one;
      at += one.size();
    }
    result += json.substr(at, 1);
    last_string = json.substr(begin, at - begin);
  }
  return result;
}

}  // namespace

std::optional<Buffer> message_from_json(const google::protobuf::Descriptor& type, std::string_view json,
                                        std::string& error) {
  util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  std::string message;
  const auto status =
      util::JsonToBinaryString(&types(), url_of(type), without_breaks_in_base64(type, json), &message, options);
  if (!status.ok()) {
    error = "proto: " + std::string(status.message());
    return std::nullopt;
  }
  return Buffer::adopt(std::move(message));
}

std::optional<std::string> json_from_message(const google::protobuf::Descriptor& type, ByteView message) {
  util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string json;
  const auto status = util::BinaryToJsonString(&types(), url_of(type), std::string(message), &json, options);
  return status.ok() ? std::optional(std::move(json)) : std::nullopt;
}

}  // namespace quorate::etcd::gateway
