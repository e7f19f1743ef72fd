#include "etcd/gateway/translate.h"

#include <memory>
#include <utility>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver.h>
#include <google/protobuf/util/type_resolver_util.h>

namespace quorate::gateway {
namespace {

namespace util = google::protobuf::util;

constexpr char kUrlPrefix[] = "type.googleapis.com";

util::TypeResolver& types() {
  static const std::unique_ptr<util::TypeResolver> kTypes(
      util::NewTypeResolverForDescriptorPool(kUrlPrefix, google::protobuf::DescriptorPool::generated_pool()));
  return *kTypes;
}

std::string url_of(const google::protobuf::Descriptor& type) {
  return std::string(kUrlPrefix) + "/" + type.full_name();
}

}  // namespace

std::optional<Buffer> message_from_json(const google::protobuf::Descriptor& type, std::string_view json,
                                        std::string& error) {
  util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  std::string message;
  const auto status = util::JsonToBinaryString(&types(), url_of(type), std::string(json), &message, options);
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

}  // namespace quorate::gateway
