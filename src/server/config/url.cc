#include "server/config/url.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "base/text.h"
#include "env/transport.h"
#include "server/config/flag_values.h"

namespace quorate::server {

std::string Url::address() const {
  if (is_unix()) {
    return "unix:" + host;
  }
  const bool v6 = host.find(':') != std::string::npos;
  return (v6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

std::string Url::transport_address() const {
  return (is_secure() ? std::string(env::kTlsPrefix) : std::string()) + address();
}

std::string Url::text() const { return scheme + "://" + (is_unix() ? host : address()); }

bool Url::is_wildcard() const { return host == "0.0.0.0" || host == "::"; }

bool Url::is_loopback() const { return is_unix() || host == "localhost" || host == "::1" || host.starts_with("127."); }

Result<Url> parse_url(std::string_view flag, std::string_view text) {
  if (text.starts_with("unix:") || text.starts_with("unixs:")) {
    const std::string_view scheme = text.substr(0, text.find(':'));
    std::string_view path = text.substr(scheme.size() + 1);
    path.remove_prefix(path.starts_with("//") ? 2 : 0);
    return path.empty() ? bad_value(flag, text, "a unix socket needs a path, as in unix:///run/quorate.sock")
                        : Result<Url>(Url{std::string(scheme), std::string(path), 0});
  }
  const std::size_t scheme_end = text.find("://");
  if (scheme_end == std::string_view::npos) {
    return bad_value(flag, text, "a URL needs a scheme, as in http://127.0.0.1:2379");
  }
  Url url;
  url.scheme = text.substr(0, scheme_end);
  if (url.scheme != "http" && url.scheme != "https") {
    return bad_value(flag, text, "the scheme must be http, https or unix");
  }
  std::string_view rest = text.substr(scheme_end + 3);
  if (rest.ends_with('/')) {
    rest.remove_suffix(1);
  }
  if (rest.find_first_of("/?#") != std::string_view::npos) {
    return bad_value(flag, text, "remove the path: only scheme, host and port are allowed");
  }
  const std::size_t colon = rest.rfind(':');
  if (colon == std::string_view::npos || colon == 0) {
    return bad_value(flag, text, "a URL needs host and port, as in http://127.0.0.1:2379");
  }
  url.host = rest.substr(0, colon);
  if (url.host.starts_with('[') && url.host.ends_with(']')) {
    url.host = url.host.substr(1, url.host.size() - 2);
  }
  const std::optional<std::uint16_t> port = parse_number<std::uint16_t>(rest.substr(colon + 1));
  if (!port) {
    return bad_value(flag, text, "the port must be a number from 0 to 65535, as in http://127.0.0.1:2379");
  }
  url.port = *port;
  return url;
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
