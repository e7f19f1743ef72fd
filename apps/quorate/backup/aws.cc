#include "backup/aws.h"

#include <cstdlib>
#include <utility>

#include "base/text.h"
#include "codec/quoted.h"
#include "node/archive/bucket_policy.h"
#include "node/archive/object_store.h"

namespace quorate::backup_cli {

std::string variable_or(const char* name, const std::string& otherwise) {
  const char* const value = std::getenv(name);
  return value != nullptr && *value != 0 ? value : otherwise;
}

std::string aws_region() { return variable_or("AWS_REGION", variable_or("AWS_DEFAULT_REGION", "us-east-1")); }

std::string aws_host_of(const std::string& service) {
  return service + "." + aws_region() + (aws_region().starts_with("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com");
}

std::vector<std::string_view> elements_of(std::string_view xml, const std::string& tag) {
  const std::string open = "<" + tag + ">";
  std::vector<std::string_view> texts;
  for (std::size_t at = xml.find(open); at != std::string_view::npos; at = xml.find(open, at)) {
    at += open.size();
    texts.push_back(xml.substr(at, xml.find('<', at) - at));
  }
  return texts;
}

std::string element_of(std::string_view xml, const std::string& tag) { return join(elements_of(xml, tag), ""); }

std::optional<ListingPage> parse_listing(std::string_view xml, std::string_view prefix) {
  if (!xml.contains("</ListBucketResult>")) {
    return std::nullopt;
  }
  ListingPage page{.next_token = element_of(xml, "NextContinuationToken")};
  for (const char* tag : {"Key", "Prefix"}) {
    for (const std::string_view key : elements_of(xml, tag)) {
      const std::string_view name = key.starts_with(prefix) ? trim(key.substr(prefix.size()), "/") : "";
      if (archive::is_plain_name(name)) {
        page.names.push_back(name);
      }
    }
  }
  return page;
}

Result<std::string> aws_call(const HttpCall& call) {
  Result<HttpResult> result = http_call(call);
  const std::string what = call.method + " " + call.url.substr(0, call.url.find('?'));
  if (!result) {
    return std::unexpected(result.error().with_context(what));
  }
  if (result->status / 100 == 2) {
    return std::move(result->body);
  }
  const std::string code = element_of(result->body, "Code");
  const std::string shown_code = archive::is_plain_name(code) ? code : codec::quoted(code);
  const std::string reason =
      code.empty() ? "" : " " + shown_code + ": " + codec::quoted(element_of(result->body, "Message"));
  return fail(archive::bucket_error_of(result->status, code), what + ": " + std::to_string(result->status) + reason);
}

}  // namespace quorate::backup_cli
