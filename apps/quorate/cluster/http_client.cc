#include "cluster/http_client.h"

#include <array>
#include <memory>
#include <utility>

#include <curl/curl.h>

namespace quorate {
namespace {

struct HttpDownload {
  std::string body;
  std::size_t max_bytes = 0;

  static std::size_t append(char* bytes, std::size_t, std::size_t count, void* self) {
    auto& download = *static_cast<HttpDownload*>(self);
    return download.body.append(bytes, count).size() > download.max_bytes ? 0 : count;
  }
};

void configure_curl(CURL* curl, const HttpCall& call) {
  const auto text = [curl](CURLoption option, const std::string& value) {
    if (!value.empty()) {
      curl_easy_setopt(curl, option, value.c_str());
    }
  };
  const auto number = [curl](CURLoption option, long value) { curl_easy_setopt(curl, option, value); };
  text(CURLOPT_URL, call.url);
  text(CURLOPT_PROTOCOLS_STR, "http,https");
  text(CURLOPT_CUSTOMREQUEST, call.method);
  text(CURLOPT_UNIX_SOCKET_PATH, call.socket_path);
  text(CURLOPT_NOPROXY, call.is_probe ? "*" : "");
  text(CURLOPT_AWS_SIGV4, call.aws_scope.empty() ? "" : "aws:amz:" + call.aws_scope);
  text(CURLOPT_USERPWD, call.aws_credentials);
  text(CURLOPT_CAINFO, call.tls.ca_file);
  text(CURLOPT_SSLCERT, call.tls.cert_file);
  text(CURLOPT_SSLKEY, call.tls.key_file);
  if (!call.tls.ca_file.empty()) {
    curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);  // trust only that file
  }
  number(CURLOPT_SSL_VERIFYPEER, call.tls.skip_verify ? 0 : 1);
  number(CURLOPT_SSL_VERIFYHOST, call.tls.skip_verify ? 0 : 2);
  number(CURLOPT_HTTP_VERSION, CURL_HTTP_VERSION_1_1);
  number(CURLOPT_PATH_AS_IS, 1);
  number(CURLOPT_NOSIGNAL, 1);
  number(CURLOPT_FORBID_REUSE, call.is_probe ? 1 : 0);
  number(call.is_probe ? CURLOPT_TIMEOUT_MS : CURLOPT_CONNECTTIMEOUT_MS, call.timeout_ms);
  number(CURLOPT_LOW_SPEED_LIMIT, 1);
  number(CURLOPT_LOW_SPEED_TIME, call.timeout_ms / 1000 + 1);
  if (call.body) {
    number(CURLOPT_POSTFIELDSIZE, static_cast<long>(call.body->size()));
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, call.body->empty() ? "" : call.body->data());
  }
}

}  // namespace

Result<HttpResult> http_call(const HttpCall& call) {
  static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  thread_local const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> handle(curl_easy_init(), curl_easy_cleanup);
  CURL* const curl = handle.get();
  if (kInitialized != CURLE_OK || curl == nullptr) {
    return fail(ErrorCode::io, "libcurl cannot be initialized");
  }
  curl_slist* headers = curl_slist_append(nullptr, "User-Agent: quorate");
  for (const std::string& header : call.headers) {
    headers = curl_slist_append(headers, header.c_str());
  }
  HttpDownload download{.max_bytes = call.max_response_bytes};
  std::array<char, CURL_ERROR_SIZE> reason{};
  configure_curl(curl, call);
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, &HttpDownload::append);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &download);
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, reason.data());
  const CURLcode code = curl_easy_perform(curl);
  long status = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
  curl_easy_reset(curl);
  curl_slist_free_all(headers);
  if (code == CURLE_WRITE_ERROR) {
    return fail(ErrorCode::corrupt, "the response has more than " + std::to_string(call.max_response_bytes) + " bytes");
  }
  if (code != CURLE_OK) {
    return fail(ErrorCode::io, reason.front() != 0 ? reason.data() : curl_easy_strerror(code));
  }
  return HttpResult{static_cast<int>(status), std::move(download.body)};
}

std::optional<HttpResult> http_get(const client::Endpoint& endpoint, const std::string& path, int timeout_ms,
                                   std::vector<std::string> headers) {
  Result<HttpResult> result =
      http_call({.url = (endpoint.security ? "https://" : "http://") + endpoint.authority() + path,
                 .headers = std::move(headers),
                 .timeout_ms = timeout_ms,
                 .tls = endpoint.security ? *endpoint.security : client::Security(),
                 .socket_path = endpoint.socket_path,
                 .is_probe = true});
  return result ? std::optional(std::move(*result)) : std::nullopt;
}

std::string percent_encoded(std::string_view text) {
  const std::unique_ptr<char, decltype(&curl_free)> encoded(
      curl_easy_escape(nullptr, std::string(text).c_str(), static_cast<int>(text.size())), curl_free);
  return encoded ? encoded.get() : "";
}

}  // namespace quorate
