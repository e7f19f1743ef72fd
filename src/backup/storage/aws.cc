#include "backup/storage/aws.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <utility>

#include "backup/bucket_policy.h"
#include "backup/object_store.h"
#include "base/text.h"
#include "codec/quoted.h"

namespace quorate::backup {
namespace {

/// The ASCII character that `&name;` stands for in XML; 0 if there is none.
char character_of_entity(std::string_view name) {
  constexpr std::pair<std::string_view, char> kNamed[] = {
      {"amp", '&'}, {"lt", '<'}, {"gt", '>'}, {"quot", '"'}, {"apos", '\''}};
  if (const auto* const named = std::ranges::find(kNamed, name, &std::pair<std::string_view, char>::first);
      named != std::end(kNamed)) {
    return named->second;
  }
  if (!name.starts_with('#')) {
    return 0;
  }
  const bool is_hex = name.starts_with("#x");
  name.remove_prefix(is_hex ? 2 : 1);
  unsigned code = 0;
  const char* const end = name.data() + name.size();
  const bool is_number = std::from_chars(name.data(), end, code, is_hex ? 16 : 10).ptr == end;
  return static_cast<char>(is_number && code < 0x80 ? code : 0);
}

std::string without_xml_escapes(std::string_view text) {
  constexpr std::size_t kMaxEntityBytes = 10;
  std::string plain;
  while (!text.empty()) {
    const std::size_t end = text.starts_with('&') ? text.substr(0, kMaxEntityBytes).find(';') : std::string_view::npos;
    const char escaped = end == std::string_view::npos ? '\0' : character_of_entity(text.substr(1, end - 1));
    plain += escaped != 0 ? escaped : text.front();
    text.remove_prefix(escaped != 0 ? end + 1 : 1);
  }
  return plain;
}

/// The next step for the user after a failed response with this `Code`; empty if its message says enough.
std::string advice_for(const std::string& code, std::string_view xml) {
  if (code == "PermanentRedirect" || code == "AuthorizationHeaderMalformed" ||
      code == "IllegalLocationConstraintException") {
    const std::string region = element_of(xml, "Region");
    return "the request was for the region " + aws_region() + ": set AWS_REGION to " +
           (is_plain_name(region) ? region : "that of the bucket");
  }
  return code == "RequestTimeTooSkewed" ? "correct this machine's clock" : "";
}

}  // namespace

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

std::string element_of(std::string_view xml, const std::string& tag) {
  return without_xml_escapes(join(elements_of(xml, tag), ""));
}

std::optional<ListingPage> parse_listing(std::string_view xml, std::string_view prefix) {
  if (!xml.contains("</ListBucketResult>")) {
    return std::nullopt;
  }
  ListingPage page{.next_token = element_of(xml, "NextContinuationToken"),
                   .next_marker = element_of(xml, "NextMarker")};
  const std::string truncated = lower_case(trim(element_of(xml, "IsTruncated"), " \t\r\n"));
  page.is_truncated = truncated.empty() ? !page.next_token.empty() || !page.next_marker.empty() : truncated != "false";
  for (const char* tag : {"Key", "Prefix"}) {
    for (const std::string_view key : elements_of(xml, tag)) {
      const std::string_view name = key.starts_with(prefix) ? trim(key.substr(prefix.size()), "/") : "";
      if (is_plain_name(name)) {
        page.names.push_back(name);
      }
    }
  }
  return page;
}

Result<std::string> aws_call(const client::HttpCall& call) {
  Result<client::HttpResult> result = client::http_call(call);
  const std::string what = call.method + " " + call.url.substr(0, call.url.find('?'));
  if (!result) {
    return std::unexpected(result.error().with_context(what));
  }
  if (result->status / 100 == 2) {
    return std::move(result->body);
  }
  const std::string code = element_of(result->body, "Code");
  const std::string shown_code = is_plain_name(code) ? code : codec::quoted(code);
  const std::string reason =
      code.empty() ? "" : " " + shown_code + ": " + codec::quoted(element_of(result->body, "Message"));
  return fail(bucket_error_of(result->status, code), what + ": " + std::to_string(result->status) + reason,
              advice_for(code, result->body));
}

}  // namespace quorate::backup
