#include "server/config/url.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/text.h"
#include "server/config/flag_values.h"

namespace quorate::server {

Result<Url> parse_url(std::string_view flag, std::string_view text) {
  const Result<Url> url = Url::parse(text);
  return url ? url : bad_value(flag, text, url.error().text);
}

Result<std::vector<Url>> parse_urls(std::string_view flag, std::string_view comma_separated) {
  std::vector<Url> urls;
  for (const std::string_view text : split(comma_separated, ',')) {
    Result<Url> url = parse_url(flag, trim(text));
    QUORATE_TRY(url);
    if (std::ranges::find(urls, url->text(), &Url::text) == urls.end()) {
      urls.push_back(std::move(*url));
    }
  }
  if (urls.empty()) {
    return fail(ErrorCode::invalid, "--" + std::string(flag) + " needs at least one URL");
  }
  return urls;
}

std::string urls_text(const std::vector<Url>& urls) { return join(urls, ",", &Url::text); }

std::vector<std::string> url_texts(const std::vector<Url>& urls) {
  std::vector<std::string> texts;
  std::ranges::transform(urls, std::back_inserter(texts), &Url::text);
  return texts;
}

}  // namespace quorate::server
