#include "net/tls/self_check.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <memory>
#include <utility>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "base/text.h"
#include "net/tls/allowed_names.h"
#include "net/tls/certificate_chain.h"
#include "net/tls/certificate_rules.h"
#include "net/tls/credentials.h"
#include "net/tls/name_digests.h"
#include "net/tls/session.h"

namespace quorate::tls {
namespace {

using CertificateList = std::vector<X509*>;

std::int64_t expiry_of(const X509* certificate) {
  std::tm time{};
  return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &time) == 1 ? ::timegm(&time) : 0;
}

std::uint64_t key_digest_of(const X509* certificate) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  X509_pubkey_digest(certificate, EVP_sha256(), digest.data(), nullptr);
  std::uint64_t start = 0;
  for (std::size_t i = 0; i < sizeof start; ++i) {
    start = start << 8U | digest[i];
  }
  return start;
}

/// Of the candidates that have signed `certificate`, the one that lasts longest. Null if there is none.
X509* signer_among(const CertificateList& candidates, X509* certificate) {
  X509* best = nullptr;
  for (X509* const candidate : candidates) {
    const bool has_signed = X509_NAME_cmp(X509_get_subject_name(candidate), X509_get_issuer_name(certificate)) == 0 &&
                            X509_verify(certificate, X509_get0_pubkey(candidate)) == 1;
    if (has_signed && (best == nullptr || expiry_of(candidate) > expiry_of(best))) {
      best = candidate;
    }
  }
  return best;
}

/// The certificates that a context presents, beginning with its own.
CertificateList chain_of(SSL_CTX& context) {
  CertificateList chain{SSL_CTX_get0_certificate(&context)};
  STACK_OF(X509)* others = nullptr;
  SSL_CTX_ctrl(&context, SSL_CTRL_GET_CHAIN_CERTS, 0, static_cast<void*>(&others));
  for (int i = 0; i < sk_X509_num(others); ++i) {
    chain.push_back(sk_X509_value(others, i));
  }
  return chain;
}

/// See CheckedFile::keys.
std::vector<std::uint64_t> keys_that_vouch_for(CertificateList chain, const CertificateList& authorities) {
  std::vector<std::uint64_t> keys;
  for (std::size_t i = 0; i < chain.size(); ++i) {
    keys.push_back(key_digest_of(chain[i]));
    if (signer_among(chain, chain[i]) == nullptr) {
      X509* const authority = signer_among(authorities, chain[i]);
      if (authority == nullptr) {
        return {};
      }
      chain.push_back(authority);
    }
  }
  return keys;
}

/// The part of a chain that a verifier needs. The file may have further certificates, whose expiry does not matter.
struct TrustPath {
  CertificateList certificates;
  X509* authority = nullptr;  ///< null if no trusted CA vouches for them
};

TrustPath find_trust_path(const CertificateList& chain, const CertificateList& authorities) {
  TrustPath path;
  for (X509* next = chain.front(); next != nullptr && !std::ranges::contains(path.certificates, next);
       next = signer_among(chain, next)) {
    path.certificates.push_back(next);
    const auto pinned = std::ranges::find_if(authorities, [next](X509* one) { return X509_cmp(one, next) == 0; });
    path.authority = pinned != authorities.end() ? *pinned : signer_among(authorities, next);
    if (path.authority != nullptr) {
      break;
    }
  }
  return path;
}

/// A port's files after loading, and what is known about them so far.
class FileChecker {
 public:
  explicit FileChecker(const Settings& settings) : settings_(settings) {}

  [[nodiscard]] Result<std::vector<CheckedFile>> check_for_clients() {
    QUORATE_TRY(load(false));
    if (files_->server == nullptr) {
      return {};
    }
    const CertificateList chain = chain_of(*files_->server);
    CheckedFile own = describe(settings_.cert_file, chain);
    if (X509_cmp_current_time(X509_get0_notBefore(chain.front())) > 0) {
      own.rejection = explain_verify_result(X509_V_ERR_CERT_NOT_YET_VALID);
    } else if ((X509_get_extended_key_usage(chain.front()) & (XKU_ANYEKU | XKU_SSL_SERVER)) == 0) {
      own.rejection = explain_verify_result(X509_V_ERR_INVALID_PURPOSE);
    }
    return with_authorities({std::move(own)});
  }

  [[nodiscard]] Result<std::vector<CheckedFile>> check_for_peers(const std::vector<std::string>& hosts) {
    QUORATE_TRY(load(settings_.has_certificate()));
    if (files_->server == nullptr) {
      return {};
    }
    const auto [of_server, of_client] = shake_hands();
    const CertificateList chain = chain_of(*files_->server);
    std::vector<CheckedFile> files{describe(settings_.cert_file, chain)};
    judge(files.front(), chain, of_server);
    if (!settings_.client_cert_file.empty() && settings_.client_cert_file != settings_.cert_file) {
      files.push_back(describe(settings_.client_cert_file, chain_of(*files_->client)));
    }
    if (settings_.needs_client_certificate()) {
      judge(files.back(), chain_of(*files_->client), of_client);
    }
    const auto names_host = [&](const std::string& host) {
      return is_valid_for(*chain.front(), host, settings_.common_name_is_host);
    };
    if (settings_.verify_server_name && !hosts.empty() && std::ranges::none_of(hosts, names_host)) {
      reject(files.front(), "it is not valid for " + join(hosts, " or "), /*is_certain=*/false);
    }
    return with_authorities(std::move(files));
  }

 private:
  /// The contexts check no names, so that a failed handshake is a defect whatever the peers' settings are.
  [[nodiscard]] Status load(bool for_client_too) {
    QUORATE_TRY(check_settings(settings_));
    Settings nameless = with_fixed_names(settings_, {});
    nameless.check_client_address = false;
    nameless.verify_server_name = false;
    const Result<std::unique_ptr<Credentials>> credentials = Credentials::load(std::move(nameless));
    QUORATE_TRY(credentials);
    if (for_client_too) {
      QUORATE_TRY((*credentials)->for_client());
    }
    files_ = (*credentials)->for_server();
    if (files_->server != nullptr && !settings_.trusted_ca_file.empty()) {
      const STACK_OF(X509_OBJECT)* const trusted =
          X509_STORE_get0_objects(SSL_CTX_get_cert_store(files_->server.get()));
      for (int i = 0; i < sk_X509_OBJECT_num(trusted); ++i) {
        authorities_.push_back(X509_OBJECT_get0_X509(sk_X509_OBJECT_value(trusted, i)));
      }
    }
    return {};
  }

  /// Why the server's certificate and why the client's is rejected. The client verifies first.
  [[nodiscard]] std::pair<std::string, std::string> shake_hands() const {
    constexpr int kMaxRoundTrips = 4;
    const std::unique_ptr<Session> client = Session::for_client(files_, "localhost");
    const std::unique_ptr<Session> server = Session::for_server(files_, "localhost");
    for (int i = 0; i < kMaxRoundTrips; ++i) {
      if (client->handshake(server->take_output()) == Session::Progress::failed) {
        return {client->failure(), ""};
      }
      if (server->handshake(client->take_output()) != Session::Progress::needs_bytes) {
        break;
      }
    }
    return {"", server->failure()};
  }

  [[nodiscard]] CheckedFile describe(const std::string& file, const CertificateList& chain) {
    const TrustPath path = find_trust_path(chain, authorities_);
    if (path.authority != nullptr) {
      used_authorities_.push_back(path.authority);
    }
    return {.path = file,
            .expires_at_s = expiry_of(std::ranges::min(path.certificates, {}, expiry_of)),
            .keys = keys_that_vouch_for(chain, authorities_),
            .names = name_digests_of(*chain.front())};
  }

  void judge(CheckedFile& file, const CertificateList& chain, const std::string& handshake_failure) const {
    if (!handshake_failure.empty()) {
      reject(file, handshake_failure, /*is_certain=*/find_trust_path(chain, authorities_).authority != nullptr);
    } else if (const Status allowed = check_allowed(*chain.front(), settings_); !allowed) {
      reject(file, allowed.error().text, /*is_certain=*/false);
    }
  }

  static void reject(CheckedFile& file, std::string reason, bool is_certain) {
    if (file.rejection.empty() || (is_certain && !file.is_rejection_certain)) {
      file.rejection = std::move(reason);
      file.is_rejection_certain = is_certain;
    }
  }

  [[nodiscard]] std::vector<CheckedFile> with_authorities(std::vector<CheckedFile> files) const {
    if (!authorities_.empty()) {
      const X509* const decisive = used_authorities_.empty() ? std::ranges::max(authorities_, {}, expiry_of)
                                                             : std::ranges::min(used_authorities_, {}, expiry_of);
      files.push_back({.path = settings_.trusted_ca_file, .is_authority = true, .expires_at_s = expiry_of(decisive)});
      std::ranges::transform(authorities_, std::back_inserter(files.back().keys), key_digest_of);
    }
    ERR_clear_error();  // of signatures that did not match
    return files;
  }

  const Settings& settings_;
  std::shared_ptr<const LoadedFiles> files_;
  CertificateList authorities_;       ///< owned by `files_`
  CertificateList used_authorities_;  ///< those that vouch for the port's own certificates
};

}  // namespace

Result<std::vector<CheckedFile>> check_own_files(const Settings& settings) {
  return FileChecker(settings).check_for_clients();
}

Result<std::vector<CheckedFile>> check_own_peer_files(const Settings& settings, const std::vector<std::string>& hosts) {
  return FileChecker(settings).check_for_peers(hosts);
}

}  // namespace quorate::tls
