#include "net/client/http/http_client.h"

#include <array>
#include <chrono>
#include <memory>
#include <utility>

#include <curl/curl.h>

#include "base/assert.h"
#include "net/tls/system_authorities.h"

namespace quorate::client {
namespace {

/// True for the failures of the network, the server or this machine's resources: libcurl-errors(3). All others, also
/// those that a later libcurl adds, come from the request or the settings, and would only happen again.
bool may_pass(CURLcode code) {
  switch (code) {
    case CURLE_COULDNT_RESOLVE_PROXY:
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_CONNECT:
    case CURLE_PROXY:
    case CURLE_SSL_CONNECT_ERROR:  // also a connection that ends during the handshake
    case CURLE_SSL_SHUTDOWN_FAILED:
    case CURLE_SEND_ERROR:
    case CURLE_SEND_FAIL_REWIND:
    case CURLE_RECV_ERROR:
    case CURLE_GOT_NOTHING:
    case CURLE_PARTIAL_FILE:
    case CURLE_WEIRD_SERVER_REPLY:
    case CURLE_OPERATION_TIMEDOUT:
    case CURLE_OUT_OF_MEMORY:
    case CURLE_FAILED_INIT:  // also a resolver that gets no thread or descriptor
    case CURLE_UNRECOVERABLE_POLL: return true;
    default: return false;
  }
}

}  // namespace

/// libcurl's handle, and everything that it points to during a call.
struct HttpClient::Transfer {
  HttpCall call;
  std::string body;
  bool has_connected = false;
  std::array<char, CURL_ERROR_SIZE> reason{};
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers{nullptr, curl_slist_free_all};
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl{curl_easy_init(), curl_easy_cleanup};

  bool set(CURLoption option, auto value) { return curl_easy_setopt(curl.get(), option, value) == CURLE_OK; }
  void set_text(CURLoption option, const std::string& text) { set(option, text.empty() ? nullptr : text.c_str()); }
  void prepare(const HttpCall& next);
  void prepare_for_member(const Endpoint& member);
  /// Empty: the host's CAs. libcurl's own default is a path of the machine that it was built on.
  void trust_only(const std::string& ca_file) {
    const tls::SystemAuthorities trusted =
        ca_file.empty() ? tls::find_system_authorities() : tls::SystemAuthorities{.file = ca_file};
    set_text(CURLOPT_CAINFO, trusted.file);
    set_text(CURLOPT_CAPATH, trusted.directories);
  }
  /// True if a proxy has refused the tunnel, and would do so again.
  [[nodiscard]] bool is_refused_by_proxy() const {
    long code = 0;
    curl_easy_getinfo(curl.get(), CURLINFO_HTTP_CONNECTCODE, &code);
    return code == 403 || code == 407;
  }
  [[nodiscard]] int status() const {
    long code = 0;
    curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &code);
    return static_cast<int>(code);
  }

  static CURLcode on_tls(CURL*, void* context, void* self) {
    const Endpoint& member = *static_cast<Transfer*>(self)->call.member;
    return configure_tls(*static_cast<SSL_CTX*>(context), *member.security, member.host) ? CURLE_OK
                                                                                         : CURLE_SSL_CERTPROBLEM;
  }
  static int on_connected(void* self, char*, char*, int, int) {
    static_cast<Transfer*>(self)->has_connected = true;
    return CURL_PREREQFUNC_OK;
  }
  static std::size_t on_bytes(char* bytes, std::size_t, std::size_t count, void* self) {
    auto& transfer = *static_cast<Transfer*>(self);
    return transfer.body.append(bytes, count).size() > transfer.call.max_response_bytes ? 0 : count;
  }
};

void HttpClient::Transfer::prepare(const HttpCall& next) {
  curl_easy_reset(curl.get());
  call = next;
  body.clear();
  has_connected = false;
  headers.reset(curl_slist_append(nullptr, "User-Agent: quorate"));
  for (const std::string& line : call.headers) {
    curl_slist_append(headers.get(), line.c_str());
  }
  set_text(CURLOPT_CUSTOMREQUEST, call.method);
  // A libcurl that was built without signatures would send the secret itself.
  if (!call.aws_scope.empty() && set(CURLOPT_AWS_SIGV4, ("aws:amz:" + call.aws_scope).c_str())) {
    set_text(CURLOPT_USERPWD, call.aws_credentials);
  }
  set(CURLOPT_PROTOCOLS_STR, "http,https");
  set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  set(CURLOPT_HTTPHEADER, headers.get());
  set(CURLOPT_PATH_AS_IS, call.aws_scope.empty() ? 1L : 0L);  // libcurl 8.14 and later do not sign such a path
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_ERRORBUFFER, reason.data());
  set(CURLOPT_PREREQFUNCTION, &on_connected);
  set(CURLOPT_PREREQDATA, this);
  set(CURLOPT_WRITEFUNCTION, &on_bytes);
  set(CURLOPT_WRITEDATA, this);
  set(CURLOPT_CONNECTTIMEOUT_MS, long{call.timeout_ms});
  if (call.body) {
    set(CURLOPT_POSTFIELDSIZE, static_cast<long>(call.body->size()));
    set(CURLOPT_POSTFIELDS, call.body->empty() ? "" : call.body->data());
  }
  if (call.member) {
    prepare_for_member(*call.member);
    return;
  }
  set_text(CURLOPT_URL, call.url);
  set_text(CURLOPT_NOPROXY, call.bypasses_proxy ? "*" : "");
  set(CURLOPT_LOW_SPEED_LIMIT, 1L);
  set(CURLOPT_LOW_SPEED_TIME, call.timeout_ms / 1000 + 1L);
  trust_only(call.ca_file);
  const tls::SystemAuthorities system = tls::find_system_authorities();
  set_text(CURLOPT_PROXY_CAINFO, system.file);
  set_text(CURLOPT_PROXY_CAPATH, system.directories);
}

void HttpClient::Transfer::prepare_for_member(const Endpoint& member) {
  set_text(CURLOPT_URL, (member.security ? "https://" : "http://") + member.authority() + call.url);
  set_text(CURLOPT_UNIX_SOCKET_PATH, member.socket_path);
  set(CURLOPT_NOPROXY, "*");
  set(CURLOPT_TIMEOUT_MS, long{call.timeout_ms});
  // Members move, and their certificates are rotated.
  for (const CURLoption cache : {CURLOPT_DNS_CACHE_TIMEOUT, CURLOPT_CA_CACHE_TIMEOUT, CURLOPT_SSL_SESSIONID_CACHE}) {
    set(cache, 0L);
  }
  if (member.security) {
    set(CURLOPT_SSL_VERIFYPEER, member.security->skip_verify ? 0L : 1L);
    if (set(CURLOPT_SSL_CTX_FUNCTION, &on_tls) && set(CURLOPT_SSL_CTX_DATA, this)) {
      // configure_tls() checks the host, and loads the system's CAs if there is no file.
      set_text(CURLOPT_CAINFO, member.security->ca_file);
      set_text(CURLOPT_CAPATH, "");
      set(CURLOPT_SSL_VERIFYHOST, 0L);
    } else {  // this libcurl does not use OpenSSL
      trust_only(member.security->ca_file);
      set(CURLOPT_SSL_VERIFYHOST, member.security->skip_verify ? 0L : 2L);
      set_text(CURLOPT_SSLCERT, member.security->cert_file);
      set_text(CURLOPT_SSLKEY, member.security->key_file);
    }
  }
}

HttpClient::HttpClient() {
  static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  transfer_ = std::make_unique<Transfer>();
  QUORATE_ASSERT(kInitialized == CURLE_OK && transfer_->curl != nullptr, "libcurl is initialized");
}

HttpClient::~HttpClient() = default;

Result<HttpResult> HttpClient::send(const HttpCall& call) {
  transfer_->prepare(call);
  const CURLcode code = curl_easy_perform(transfer_->curl.get());
  if (code == CURLE_WRITE_ERROR) {
    return fail(ErrorCode::corrupt, "the response has more than " + std::to_string(call.max_response_bytes) + " bytes");
  }
  if (code != CURLE_OK) {
    const bool is_permanent = !may_pass(code) || transfer_->is_refused_by_proxy();
    return fail(is_permanent && !call.member ? ErrorCode::invalid : ErrorCode::io,
                transfer_->reason.front() != 0 ? transfer_->reason.data() : curl_easy_strerror(code));
  }
  return HttpResult{transfer_->status(), std::move(transfer_->body)};
}

void HttpClient::stream(const HttpCall& call, const std::function<bool(std::string&)>& consume) {
  using std::chrono::steady_clock;
  constexpr std::size_t kMaxBatchBytes = 4U << 20;
  constexpr int kPollMs = 250;
  transfer_->prepare(call);
  transfer_->set(CURLOPT_TIMEOUT_MS, 0L);
  std::string& bytes = transfer_->body;
  CURLM* const multi = curl_multi_init();
  int running = curl_multi_add_handle(multi, transfer_->curl.get()) == CURLM_OK ? 1 : 0;
  for (auto heard = steady_clock::now();
       running != 0 && steady_clock::now() - heard < std::chrono::milliseconds(call.timeout_ms);) {
    curl_multi_poll(multi, nullptr, 0, kPollMs, nullptr);
    const std::size_t unused = bytes.size();
    for (bool has_more = true; has_more && bytes.size() - unused < kMaxBatchBytes;) {
      const std::size_t before = bytes.size();
      has_more = curl_multi_perform(multi, &running) == CURLM_OK && bytes.size() > before;
    }
    if (bytes.size() > unused) {
      if (transfer_->status() != 200 || !consume(bytes)) {
        break;
      }
      heard = steady_clock::now();
    }
  }
  curl_multi_remove_handle(multi, transfer_->curl.get());
  curl_multi_cleanup(multi);
}

bool HttpClient::has_connected() const { return transfer_->has_connected; }

std::string HttpClient::header(const char* name) const {
  curl_header* found = nullptr;
  return curl_easy_header(transfer_->curl.get(), name, 0, CURLH_HEADER, -1, &found) == CURLHE_OK ? found->value : "";
}

Result<HttpResult> http_call(const HttpCall& call) {
  thread_local HttpClient http;
  return http.send(call);
}

std::optional<HttpResult> http_get(const Endpoint& endpoint, const std::string& path, int timeout_ms,
                                   std::vector<std::string> headers) {
  Result<HttpResult> result =
      HttpClient().send({.url = path, .headers = std::move(headers), .timeout_ms = timeout_ms, .member = endpoint});
  return result ? std::optional(std::move(*result)) : std::nullopt;
}

std::string percent_encoded(std::string_view text) {
  const std::unique_ptr<char, decltype(&curl_free)> encoded(
      curl_easy_escape(nullptr, std::string(text).c_str(), static_cast<int>(text.size())), curl_free);
  return encoded ? encoded.get() : "";
}

std::string host_in_url(const std::string& url) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), curl_url_cleanup);
  char* host = nullptr;
  if (curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) == CURLUE_OK) {
    curl_url_get(parsed.get(), CURLUPART_HOST, &host, 0);
  }
  const std::unique_ptr<char, decltype(&curl_free)> owned(host, curl_free);
  return owned ? owned.get() : "";
}

}  // namespace quorate::client
