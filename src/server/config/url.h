#pragma once
// Listen and advertise URLs, as given in flags. Plain data and pure functions.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "env/address.h"

namespace quorate::server {

using env::Url;

/// Like Url::parse(), with an error that names the flag.
[[nodiscard]] Result<Url> parse_url(std::string_view flag, std::string_view text);
/// Parses a comma-separated list of URLs, and removes duplicates.
[[nodiscard]] Result<std::vector<Url>> parse_urls(std::string_view flag, std::string_view comma_separated);

/// Joins the URLs with commas, as in flags.
[[nodiscard]] std::string urls_text(const std::vector<Url>& urls);
[[nodiscard]] std::vector<std::string> url_texts(const std::vector<Url>& urls);

}  // namespace quorate::server
