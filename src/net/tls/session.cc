#include "net/tls/session.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include <openssl/err.h>

#include "base/assert.h"
#include "env/address.h"
#include "net/tls/allowed_names.h"
#include "net/tls/certificate_chain.h"
#include "net/tls/certificate_rules.h"
#include "net/tls/encoded_chain.h"

namespace quorate::tls {
namespace {

constexpr std::size_t kRecordOverhead = 64;  // upper bound for header, nonce, tag and content type
constexpr std::size_t kMaxInputBytes = 1U << 30;

}  // namespace

struct Session::Calls {
  static Session& owner_of(BIO* bio) { return *static_cast<Session*>(BIO_get_data(bio)); }
  static Session& owner_of(const SSL* ssl) { return *static_cast<Session*>(SSL_get_app_data(ssl)); }

  static int read(BIO* bio, char* to, int size) {
    ByteView& input = owner_of(bio).input_;
    BIO_clear_retry_flags(bio);
    const std::size_t taken = std::min(input.size(), static_cast<std::size_t>(size));
    if (taken == 0) {
      BIO_set_retry_read(bio);
      return -1;
    }
    std::memcpy(to, input.data(), taken);
    input.remove_prefix(taken);
    return static_cast<int>(taken);
  }

  static int write(BIO* bio, const char* bytes, int size) {
    owner_of(bio).output_.append(bytes, static_cast<std::size_t>(size));
    return size;
  }

  static long control(BIO* /*bio*/, int command, long /*number*/, void* /*pointer*/) {
    return command == BIO_CTRL_FLUSH ? 1 : 0;
  }

  static const BIO_METHOD* method() {
    static BIO_METHOD* const kMethod = [] {
      BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "quorate session");
      BIO_meth_set_read(made, read);
      BIO_meth_set_write(made, write);
      BIO_meth_set_ctrl(made, control);
      return made;
    }();
    return kMethod;
  }

  static int verify(X509_STORE_CTX* chain, void* /*unused*/) {
    const void* const ssl = X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx());
    Session& session = owner_of(static_cast<const SSL*>(ssl));
    if (!verify_chain(*chain, session.files_->settings.common_name_is_host)) {
      return 0;
    }
    const Status checked = session.verify_peer(*chain);
    if (!checked) {
      session.failure_ = checked.error().text;
      X509_STORE_CTX_set_error(chain, X509_V_ERR_APPLICATION_VERIFICATION);
    }
    return checked ? 1 : 0;
  }

  /// The ALPN callback. gRPC needs h2, and everything else works over both h2 and HTTP/1.1. So clients that offer both
  /// get h2, as with etcd.
  static int choose_protocol(SSL* /*ssl*/, const unsigned char** chosen, unsigned char* chosen_size,
                             const unsigned char* offered, unsigned offered_size, void* /*unused*/) {
    const std::string_view list(reinterpret_cast<const char*>(offered), offered_size);
    for (const std::string_view wanted : {std::string_view("h2"), std::string_view("http/1.1")}) {
      for (std::size_t at = 0; at < list.size(); at += 1 + static_cast<unsigned char>(list[at])) {
        if (list.substr(at + 1, static_cast<unsigned char>(list[at])) == wanted) {
          *chosen = offered + at + 1;
          *chosen_size = offered[at];
          return SSL_TLSEXT_ERR_OK;
        }
      }
    }
    return SSL_TLSEXT_ERR_NOACK;
  }
};

void Session::prepare_server(SSL_CTX& context, const Settings& settings) {
  SSL_CTX_set_alpn_select_cb(&context, Calls::choose_protocol, nullptr);
  if (settings.needs_client_certificate()) {
    const int needs_one = settings.accepts_no_certificate ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    SSL_CTX_set_verify(&context, SSL_VERIFY_PEER | needs_one, nullptr);
    SSL_CTX_set_cert_verify_callback(&context, Calls::verify, nullptr);
  }
}

void Session::prepare_client(SSL_CTX& context, const Settings& settings) {
  if (settings.verify_server) {
    SSL_CTX_set_verify(&context, SSL_VERIFY_PEER, nullptr);
    SSL_CTX_set_cert_verify_callback(&context, Calls::verify, nullptr);
  }
}

std::unique_ptr<Session> Session::for_server(std::shared_ptr<const LoadedFiles> files, std::string remote_host) {
  SSL_CTX& context = *files->server;
  return std::unique_ptr<Session>(new Session(std::move(files), context, std::move(remote_host), true));
}

std::unique_ptr<Session> Session::for_client(std::shared_ptr<const LoadedFiles> files, std::string server_name) {
  SSL_CTX& context = *files->client;
  return std::unique_ptr<Session>(new Session(std::move(files), context, std::move(server_name), false));
}

Session::Session(std::shared_ptr<const LoadedFiles> files, SSL_CTX& context, std::string peer_host, bool is_server)
    : files_(std::move(files)), peer_host_(std::move(peer_host)), is_server_(is_server), ssl_(SSL_new(&context)) {
  BIO* const bio = BIO_new(Calls::method());
  QUORATE_ASSERT(ssl_ != nullptr && bio != nullptr, "memory for a TLS connection");
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  SSL_set_app_data(ssl_.get(), this);
  if (is_server_) {
    SSL_set_accept_state(ssl_.get());
  } else {
    SSL_set_connect_state(ssl_.get());
    if (!env::is_ip(peer_host_)) {
      std::string name = peer_host_;  // a copy, because SSL_ctrl() takes a non-const pointer
      SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
    }
  }
}

Session::~Session() = default;

// ---- the handshake

Session::Progress Session::handshake(ByteView bytes) {
  ERR_clear_error();
  input_ = bytes;
  const int result = SSL_do_handshake(ssl_.get());
  if (result != 1) {
    if (SSL_get_error(ssl_.get(), result) == SSL_ERROR_WANT_READ) {
      input_ = {};
      return Progress::needs_bytes;
    }
    const long verdict = SSL_get_verify_result(ssl_.get());
    fail_with(verdict == X509_V_OK ? take_openssl_error() : explain_verify_result(verdict));
    return Progress::failed;
  }
  rest_ = std::string(std::exchange(input_, {}));
  if (const Status checked = check_resumed(); !checked) {
    fail_with(checked.error().text);
    output_.clear();  // drop the final message, which would tell the client that it was accepted
    return Progress::failed;
  }
  X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
  if (is_server_ && files_->settings.identifies_members && certificate != nullptr) {
    member_certificate_ = member_certificate_of(*certificate, files_->settings);
    member_certificate_->chain = encode_chain(*certificate, SSL_get_peer_cert_chain(ssl_.get()));
  }
  if (is_server_ && files_->settings.client_cert_auth && certificate != nullptr) {
    peer_common_name_ = files_->settings.names_whole_subject ? subject_of(*certificate) : common_name_of(*certificate);
  }
  return Progress::done;
}

Status Session::verify_peer(X509_STORE_CTX& chain) const {
  X509& certificate = *X509_STORE_CTX_get0_cert(&chain);
  const STACK_OF(X509)* const shown = X509_STORE_CTX_get0_untrusted(&chain);
  for (int i = 0; i < sk_X509_num(shown); ++i) {
    if (is_revoked(*sk_X509_value(shown, i), files_->revoked)) {
      return fail(ErrorCode::invalid, "the certificate of `" + common_name_of(certificate) + "` is revoked");
    }
  }
  QUORATE_TRY(check_allowed(certificate, files_->settings));
  if (is_server_) {
    return files_->settings.check_client_address ? check_address(certificate, peer_host_, files_->settings) : Status();
  }
  return !files_->settings.verify_server_name ||
                 is_valid_for(certificate, peer_host_, files_->settings.common_name_is_host)
             ? Status()
             : fail(ErrorCode::invalid, "the server's certificate is not valid for " + peer_host_);
}

/// For a resumed session, checks only the expiry and the names of the client's certificate. The other checks would give
/// the same result as before, because a change of the TLS files invalidates all session tickets.
Status Session::check_resumed() const {
  const X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
  if (!is_server_ || !is_resumed() || certificate == nullptr) {
    return {};
  }
  const bool has_expired = X509_cmp_current_time(X509_get0_notAfter(certificate)) <= 0;
  return has_expired ? fail(ErrorCode::invalid, "certificate has expired") : check_names();
}

Status Session::check_names() const {
  const Settings& settings = files_->settings;
  X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
  const bool is_verified = is_server_ ? settings.needs_client_certificate() : settings.verify_server;
  if (certificate == nullptr || !is_verified) {
    return {};
  }
  QUORATE_TRY(check_allowed(*certificate, settings));
  // Which members a certificate stands for depends on whether no name, one name or several are allowed.
  const auto rule_for = [](std::size_t allowed_names) { return std::min<std::size_t>(allowed_names, 2); };
  if (member_certificate_ != nullptr && settings.check_client_address &&
      rule_for(member_certificate_->allowed_names) != rule_for(allowed_names_of(settings).size())) {
    return fail(ErrorCode::invalid, "`" + common_name_of(*certificate) + "` must prove again which member it is");
  }
  return {};
}

void Session::fail_with(std::string reason) {
  if (failure_.empty()) {
    failure_ = std::move(reason);
  }
  ERR_clear_error();
}

// ---- application data

Buffer Session::encrypt(std::span<const Buffer> chunks) {
  std::size_t total = 0;
  for (const Buffer& chunk : chunks) {
    total += chunk.size();
  }
  output_.reserve(output_.size() + total + kRecordOverhead * (total / kRecordBytes + 1));
  if (chunks.size() == 1) {
    write(chunks.front().view());
  } else {
    // Small chunks are coalesced, because each record has a fixed overhead.
    static thread_local std::array<char, kRecordBytes> record;
    std::size_t filled = 0;
    for (const Buffer& chunk : chunks) {
      for (ByteView rest = chunk.view(); !rest.empty();) {
        const ByteView part = rest.substr(0, kRecordBytes - filled);
        rest.remove_prefix(part.size());
        if (part.size() == kRecordBytes) {
          write(part);
          continue;
        }
        std::memcpy(record.data() + filled, part.data(), part.size());
        filled += part.size();
        if (filled == kRecordBytes) {
          write({record.data(), std::exchange(filled, 0)});
        }
      }
    }
    write({record.data(), filled});
  }
  return failure_.empty() ? Buffer::adopt(std::exchange(output_, {})) : Buffer();
}

void Session::write(ByteView content) {
  while (!content.empty() && failure_.empty()) {
    ERR_clear_error();
    std::size_t taken = 0;
    if (SSL_write_ex(ssl_.get(), content.data(), std::min(content.size(), kMaxInputBytes), &taken) != 1) {
      fail_with(take_openssl_error());
    }
    content.remove_prefix(taken);
  }
}

std::size_t Session::read(std::span<char> to) {
  if (has_ended_ || !failure_.empty()) {
    return 0;
  }
  ERR_clear_error();
  const bool reads_rest = !rest_.empty();
  const ByteView later = input_;
  if (reads_rest) {
    input_ = rest_;
  }
  std::size_t size = 0;
  const int result = SSL_read_ex(ssl_.get(), to.data(), to.size(), &size);
  if (reads_rest) {
    rest_ = std::string(std::exchange(input_, later));
  }
  if (result == 1) {
    return size;
  }
  const int error = SSL_get_error(ssl_.get(), result);
  if (error == SSL_ERROR_WANT_READ) {
    return reads_rest && !later.empty() ? read(to) : 0;
  }
  has_ended_ = true;
  if (error != SSL_ERROR_ZERO_RETURN) {
    fail_with(take_openssl_error());
  }
  return 0;
}

void Session::close() {
  if (failure_.empty()) {
    ERR_clear_error();
    SSL_shutdown(ssl_.get());
  }
}

}  // namespace quorate::tls
