#include "net/tls/credentials.h"

#include <array>
#include <utility>

#include <openssl/err.h>

#include "net/tls/certificate_files.h"
#include "net/tls/certificate_rules.h"
#include "net/tls/session.h"

namespace quorate::tls {
namespace {

// AES-128 is the fastest on CPUs with AES instructions, and is as safe as the others.
constexpr const char* kTls13Suites = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
constexpr const char* kTls12Suites = "ECDHE+AESGCM:ECDHE+CHACHA20";
constexpr long kTicketSeconds = 3600;

Result<SslContext> make_context(const Settings& settings, const SSL_METHOD* method) {
  SslContext context(SSL_CTX_new(method));
  const Result<int> lowest = protocol_version_of(settings.min_version);
  const Result<int> highest = protocol_version_of(settings.max_version);
  const Result<std::string> ciphers = cipher_list_of(settings.cipher_suites);
  QUORATE_TRY(lowest);
  QUORATE_TRY(highest);
  QUORATE_TRY(ciphers);
  const bool has_only_tls13 = !settings.cipher_suites.empty() && ciphers->empty();
  SSL_CTX_set_min_proto_version(context.get(), has_only_tls13 ? TLS1_3_VERSION : *lowest);
  SSL_CTX_set_max_proto_version(context.get(), *highest);
  SSL_CTX_set_ciphersuites(context.get(), kTls13Suites);
  if (SSL_CTX_set_cipher_list(context.get(), ciphers->empty() ? kTls12Suites : ciphers->c_str()) != 1) {
    return fail(ErrorCode::invalid, "cipher suites: " + take_openssl_error());
  }
  SSL_CTX_set_options(context.get(), SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE |
                                         SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS);  // frees the buffers of idle connections
  return context;
}

Result<SslContext> make_server_context(const Settings& settings) {
  Result<SslContext> made = make_context(settings, TLS_server_method());
  QUORATE_TRY(made);
  SSL_CTX& context = **made;
  QUORATE_TRY(use_certificate(context, settings.cert_file, settings.key_file, settings.key_password));
  if (settings.needs_client_certificate()) {
    QUORATE_TRY(use_authorities(context, settings.trusted_ca_file, settings.trusted_ca_password));
  }
  // Session tickets let a client reconnect without public-key operations. The server stores nothing for them. They
  // are off with `check_client_address`: such connections are long-lived, and resuming would have to repeat the check.
  SSL_CTX_set_session_cache_mode(&context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_timeout(&context, kTicketSeconds);
  SSL_CTX_set_num_tickets(&context, settings.check_client_address ? 0 : 1);
  if (settings.check_client_address) {
    SSL_CTX_set_options(&context, SSL_OP_NO_TICKET);
  }
  constexpr std::array<unsigned char, 7> kName{'q', 'u', 'o', 'r', 'a', 't', 'e'};
  SSL_CTX_set_session_id_context(&context, kName.data(), kName.size());
  Session::prepare_server(context, settings);
  return made;
}

Result<SslContext> make_client_context(const Settings& settings) {
  Result<SslContext> made = make_context(settings, TLS_client_method());
  QUORATE_TRY(made);
  const bool has_own = !settings.client_cert_file.empty();
  if (has_own || settings.has_certificate()) {
    const auto& certificate_path = has_own ? settings.client_cert_file : settings.cert_file;
    const auto& key_path = has_own ? settings.client_key_file : settings.key_file;
    QUORATE_TRY(use_certificate(**made, certificate_path, key_path, settings.key_password));
  }
  if (settings.verify_server) {
    QUORATE_TRY(use_authorities(**made, settings.trusted_ca_file, settings.trusted_ca_password));
  }
  Session::prepare_client(**made, settings);
  return made;
}

bool shows_expired_certificate(const SslContext& context) {
  const X509* const certificate = context == nullptr ? nullptr : SSL_CTX_get0_certificate(context.get());
  return certificate != nullptr && X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0;
}

}  // namespace

Status check_settings(const Settings& settings) {
  if (settings.cert_file.empty() != settings.key_file.empty()) {
    return fail(ErrorCode::invalid, "a certificate and its key must be given together: certificate '" +
                                        settings.cert_file + "', key '" + settings.key_file + "'");
  }
  if (settings.client_cert_file.empty() != settings.client_key_file.empty()) {
    return fail(ErrorCode::invalid, "a client certificate and its key must be given together: certificate '" +
                                        settings.client_cert_file + "', key '" + settings.client_key_file + "'");
  }
  if (!settings.allowed_cns.empty() && !settings.allowed_hostnames.empty()) {
    return fail(ErrorCode::invalid, "allowed common names and allowed host names are mutually exclusive",
                "use one of them");
  }
  return {};
}

Result<std::string> cipher_list_of(const std::vector<std::string>& iana_names) {
  const SslContext context(SSL_CTX_new(TLS_server_method()));
  SSL_CTX_set_cipher_list(context.get(), "ALL:COMPLEMENTOFALL:@SECLEVEL=0");
  std::string list;
  for (std::string name : iana_names) {
    if (name.ends_with("_CHACHA20_POLY1305")) {
      name += "_SHA256";  // an older name that Go accepts
    }
    const STACK_OF(SSL_CIPHER)* const known = SSL_CTX_get_ciphers(context.get());
    const SSL_CIPHER* found = nullptr;
    for (int i = 0; i < sk_SSL_CIPHER_num(known) && found == nullptr; ++i) {
      const SSL_CIPHER* const cipher = sk_SSL_CIPHER_value(known, i);
      found = name == SSL_CIPHER_standard_name(cipher) ? cipher : nullptr;
    }
    // Ignore RC4 and 3DES suites. Go still supports them but OpenSSL does not, and no client needs them.
    const bool is_obsolete = name.find("_RC4_") != std::string::npos || name.find("_3DES_") != std::string::npos;
    if (found == nullptr && !is_obsolete) {
      return fail(ErrorCode::invalid,
                  "unknown cipher suite `" + name + "`; names are like TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256");
    }
    if (found != nullptr && std::string_view(SSL_CIPHER_get_version(found)) != "TLSv1.3") {
      list += (list.empty() ? "" : ":") + std::string(SSL_CIPHER_get_name(found));
    }
  }
  return list;
}

Result<int> protocol_version_of(const std::string& text) {
  if (text.empty()) {
    return 0;
  }
  if (text == "TLS1.2") {
    return TLS1_2_VERSION;
  }
  return text == "TLS1.3" ? Result<int>(TLS1_3_VERSION)
                          : fail(ErrorCode::invalid, "TLS version `" + text + "`: must be TLS1.2 or TLS1.3");
}

Result<std::unique_ptr<Credentials>> Credentials::load(Settings settings) {
  QUORATE_TRY(check_settings(settings));
  std::unique_ptr<Credentials> credentials(new Credentials(std::move(settings)));
  credentials->seen_ = credentials->fingerprint();
  Result<std::shared_ptr<LoadedFiles>> files = credentials->read_files(false);
  QUORATE_TRY(files);
  credentials->files_ = std::move(*files);
  return credentials;
}

Status Credentials::refresh(std::chrono::steady_clock::time_point now) {
  const std::lock_guard lock(mutex_);
  const std::string before = std::exchange(seen_, fingerprint());
  const bool is_retry = seen_ == before;
  if (is_retry && (!retry_at_ || now < *retry_at_)) {
    return {};
  }
  Result<std::shared_ptr<LoadedFiles>> files = read_files(files_->client != nullptr);
  if (!files) {
    retry_at_ = now + kRetryInterval;
    return is_retry ? Status() : std::unexpected(files.error());
  }
  retry_at_.reset();
  files_ = std::move(*files);
  reported_expired_.clear();
  return {};
}

std::vector<std::string> Credentials::take_expired_files() {
  const std::lock_guard lock(mutex_);
  const std::string& client_file =
      settings_.client_cert_file.empty() ? settings_.cert_file : settings_.client_cert_file;
  std::vector<std::string> files;
  if (shows_expired_certificate(files_->server) && reported_expired_.insert(settings_.cert_file).second) {
    files.push_back(settings_.cert_file);
  }
  if (shows_expired_certificate(files_->client) && reported_expired_.insert(client_file).second) {
    files.push_back(client_file);
  }
  return files;
}

std::shared_ptr<const LoadedFiles> Credentials::for_server() const {
  const std::lock_guard lock(mutex_);
  return files_;
}

Result<std::shared_ptr<const LoadedFiles>> Credentials::for_client() {
  const std::lock_guard lock(mutex_);
  if (files_->client == nullptr) {
    Result<SslContext> client = make_client_context(settings_);
    QUORATE_TRY(client);
    files_->client = std::move(*client);
  }
  return files_;
}

std::string Credentials::fingerprint() const { return fingerprint_of_files(files_of(settings_)); }

Result<std::shared_ptr<LoadedFiles>> Credentials::read_files(bool for_client_too) const {
  auto files = std::make_shared<LoadedFiles>();
  files->settings = settings_;
  if (!settings_.crl_file.empty()) {
    Result<std::vector<RevocationList>> revoked = read_revocation_lists(settings_.crl_file);
    QUORATE_TRY(revoked);
    files->revoked = std::move(*revoked);
  }
  if (settings_.has_certificate()) {
    Result<SslContext> server = make_server_context(settings_);
    QUORATE_TRY(server);
    files->server = std::move(*server);
  }
  if (for_client_too) {
    Result<SslContext> client = make_client_context(settings_);
    QUORATE_TRY(client);
    files->client = std::move(*client);
  }
  return files;
}

}  // namespace quorate::tls
