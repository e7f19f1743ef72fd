#pragma once
// HTTP calls to S3 and to the credentials services of AWS. Blocking and thread-safe.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/client/http/http_client.h"

namespace quorate::backup {

/// An empty environment variable counts as unset.
[[nodiscard]] std::string variable_or(const char* name, const std::string& otherwise = "");
[[nodiscard]] std::string aws_region();
/// For example "s3.us-east-1.amazonaws.com".
[[nodiscard]] std::string aws_host_of(const std::string& service);

/// The texts of all XML elements with this tag. They are still escaped; no plain name has such characters.
[[nodiscard]] std::vector<std::string_view> elements_of(std::string_view xml, const std::string& tag);
/// The text of the element with this tag, without XML's escapes. Empty if there is none.
[[nodiscard]] std::string element_of(std::string_view xml, const std::string& tag);

struct ListingPage {
  std::vector<std::string_view> names{};  ///< they point into the XML
  bool is_truncated = false;              ///< more names follow
  std::string next_token{};               ///< asks for the next page
  std::string next_marker{};              ///< does so on a server that has only the first version of ListObjects
};
/// The plain names (backup/object_store.h) after `prefix` in a response to ListObjectsV2 or ListObjects. None if
/// it is no such response.
[[nodiscard]] std::optional<ListingPage> parse_listing(std::string_view xml, std::string_view prefix);

/// Makes one attempt, and returns the body. The error codes are those of bucket_error_of().
[[nodiscard]] Result<std::string> aws_call(const client::HttpCall& call);

}  // namespace quorate::backup
