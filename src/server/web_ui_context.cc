#include "server/web_ui_context.h"

#include <algorithm>
#include <utility>

#include "env/posix/address.h"

namespace quorate::server {
namespace {

/// The URL at which this node reaches itself. Uses TLS if the advertised client URL does.
const Url& own_url(const ClientOptions& options) {
  const std::vector<Url>& reported = options.advertise_urls;
  const bool is_secure = !reported.empty() && reported.front().is_secure();
  const auto found = std::ranges::find_if(
      options.listen_urls, [is_secure](const Url& url) { return !url.is_unix() && url.is_secure() == is_secure; });
  if (found != options.listen_urls.end()) {
    return *found;
  }
  if (reported.empty()) {
    return options.listen_urls.front();
  }
  return reported.front();
}

}  // namespace

WebUiContext make_web_ui_context(const ClientOptions& options, posix::EventLoop& loop, rpc::HttpHandler& next,
                                 MemberView member) {
  Url own = own_url(options);
  if (own.is_wildcard()) {
    own.host = posix::loopback(own.port).host;
  }
  const tls::Settings& tls = options.tls.settings;
  WebUiContext ui_context{.loop = loop, .endpoint = own.address(), .next = next, .member = std::move(member)};
  ui_context.security = {.ca_file = own.is_secure() ? tls.trusted_ca_file : "",
                         .cert_file = own.is_secure() ? tls.cert_file : "",
                         .key_file = own.is_secure() ? tls.key_file : "",
                         .insecure_transport = !own.is_secure(),
                         .skip_verify = options.tls.is_automatic,
                         .own_endpoint = own.address(),
                         .login = nullptr};
  for (const std::vector<Url>* urls : {&options.advertise_urls, &options.listen_urls}) {
    for (const Url& url : *urls) {
      ui_context.hosts.push_back(url.host);
    }
  }
  std::ranges::copy_if(options.host_whitelist, std::back_inserter(ui_context.hosts),
                       [](const std::string& host) { return host != "*"; });
  return ui_context;
}

}  // namespace quorate::server
