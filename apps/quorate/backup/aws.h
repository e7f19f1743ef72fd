#pragma once
// HTTP calls to S3 and to the credentials services of AWS. Blocking and thread-safe.

#include <string>
#include <string_view>
#include <vector>

#include "cluster/http_client.h"

namespace quorate::backup_cli {

/// An empty environment variable counts as unset.
[[nodiscard]] std::string variable_or(const char* name, const std::string& otherwise = "");
[[nodiscard]] std::string aws_region();
/// For example "s3.us-east-1.amazonaws.com".
[[nodiscard]] std::string aws_host_of(const std::string& service);

/// The texts of all XML elements with this tag. Our names and tokens have no characters that XML escapes.
[[nodiscard]] std::vector<std::string_view> elements_of(std::string_view xml, const std::string& tag);
[[nodiscard]] std::string element_of(std::string_view xml, const std::string& tag);

/// Makes one attempt, and returns the body. The error codes are those of archive::bucket_error_of().
[[nodiscard]] Result<std::string> aws_call(const HttpCall& call);

}  // namespace quorate::backup_cli
