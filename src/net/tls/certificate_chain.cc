#include "net/tls/certificate_chain.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include <openssl/err.h>
#include <openssl/x509v3.h>

namespace quorate::tls {
namespace {

constexpr int kMaxIssuersTried = 100;  // as in Go
constexpr std::array kBitsOfSecurityLevel = {0, 80, 112, 128, 192, 256};

/// Searches for a chain by Go's rules. Results are OpenSSL's verify codes: X509_V_OK or X509_V_ERR_...
class ChainSearch {
 public:
  ChainSearch(X509_STORE_CTX& context, bool common_name_is_host)
      : context_(context),
        common_name_is_host_(common_name_is_host),
        is_of_client_(SSL_is_server(static_cast<const SSL*>(
                          X509_STORE_CTX_get_ex_data(&context, SSL_get_ex_data_X509_STORE_CTX_idx()))) == 1),
        verdict_(X509_STORE_CTX_get_error(&context)) {
    const int level = X509_VERIFY_PARAM_get_auth_level(X509_STORE_CTX_get0_param(&context));
    min_bits_ = kBitsOfSecurityLevel[static_cast<std::size_t>(std::clamp(level, 0, 5))];
  }

  /// Returns X509_V_OK if a valid chain exists, and otherwise the reason. If no issuer is found at all, that reason is
  /// OpenSSL's original verify result.
  [[nodiscard]] int run() {
    X509& leaf = *X509_STORE_CTX_get0_cert(&context_);
    path_ = {&leaf};
    return is_known(leaf, false) || reaches_authority() ? check_alone(leaf) : verdict_;
  }

 private:
  /// Returns the CAs in the trust store with the name `subject`: those marked as rejected for this purpose if
  /// `are_rejected` is true, and the others if it is false.
  [[nodiscard]] std::vector<Certificate> known_with_name(const X509_NAME* subject, bool are_rejected) const {
    const int purpose = is_of_client_ ? X509_TRUST_SSL_CLIENT : X509_TRUST_SSL_SERVER;
    STACK_OF(X509)* const found = X509_STORE_CTX_get1_certs(&context_, subject);
    std::vector<Certificate> known;
    while (Certificate next{sk_X509_shift(found)}) {
      if ((X509_check_trust(next.get(), purpose, 0) == X509_TRUST_REJECTED) == are_rejected) {
        known.push_back(std::move(next));
      }
    }
    sk_X509_free(found);
    return known;
  }

  [[nodiscard]] bool is_known(const X509& certificate, bool as_rejected) const {
    return std::ranges::any_of(
        known_with_name(X509_get_subject_name(&certificate), as_rejected),
        [&certificate](const Certificate& one) { return X509_cmp(one.get(), &certificate) == 0; });
  }

  /// True if there is a valid chain from the last certificate in `path_` to a trusted CA.
  [[nodiscard]] bool reaches_authority() {
    const X509_NAME* const name = X509_get_issuer_name(path_.back());
    for (const Certificate& issuer : known_with_name(name, false)) {
      if (tries_left_-- > 0 && has_issued(*issuer, true)) {
        return true;
      }
    }
    const STACK_OF(X509)* const shown = X509_STORE_CTX_get0_untrusted(&context_);
    for (int i = 0; i < sk_X509_num(shown) && tries_left_ > 0; ++i) {
      X509* const issuer = sk_X509_value(shown, i);
      if (X509_NAME_cmp(X509_get_subject_name(issuer), name) != 0 || std::ranges::find(path_, issuer) != path_.end()) {
        continue;
      }
      --tries_left_;
      // Verify the issuer's own chain first. An untrusted key could be crafted to make the signature check slow.
      path_.push_back(issuer);
      const bool is_vouched_for = reaches_authority();
      path_.pop_back();
      if (is_vouched_for && has_issued(*issuer, false)) {
        return true;
      }
    }
    return false;
  }

  /// True if `issuer` signed the last certificate in `path_`, and was allowed to issue it.
  [[nodiscard]] bool has_issued(X509& issuer, bool is_root) {
    if (X509_verify(path_.back(), X509_get0_pubkey(&issuer)) != 1) {
      verdict_ = has_signer_ ? verdict_ : X509_V_ERR_CERT_SIGNATURE_FAILURE;
      return false;
    }
    const int verdict = check_issuer(issuer, is_root);
    if (verdict != X509_V_OK) {
      has_signer_ = true;
      verdict_ = verdict;
    }
    return verdict == X509_V_OK;
  }

  [[nodiscard]] int check_issuer(X509& issuer, bool is_root) const {
    constexpr int kAuthority = 1;
    constexpr int kRootOfVersion1 = 3;  // a certificate of version 1 has no extensions
    if (const int kind = X509_check_ca(&issuer); kind != kAuthority && !(is_root && kind == kRootOfVersion1)) {
      return X509_V_ERR_INVALID_CA;
    }
    if (const long max = X509_get_pathlen(&issuer); max >= 0 && std::ssize(path_) - 1 > max) {
      return X509_V_ERR_PATH_LENGTH_EXCEEDED;
    }
    if (int bits = 0;
        X509_get_signature_info(path_.back(), nullptr, nullptr, &bits, nullptr) != 1 || bits < min_bits_) {
      return X509_V_ERR_CA_MD_TOO_WEAK;
    }
    const int verdict = check_alone(issuer);
    return verdict == X509_V_OK ? check_names_below(issuer) : verdict;
  }

  [[nodiscard]] int check_names_below(const X509& issuer) const {
    const std::unique_ptr<NAME_CONSTRAINTS, Deleter<&NAME_CONSTRAINTS_free>> constraints(
        static_cast<NAME_CONSTRAINTS*>(X509_get_ext_d2i(&issuer, NID_name_constraints, nullptr, nullptr)));
    if (constraints == nullptr) {
      return X509_V_OK;
    }
    for (X509* const below : path_) {
      (void)X509_get_extension_flags(below);  // makes OpenSSL decode the names for NAME_CONSTRAINTS_check()
      if (const int verdict = NAME_CONSTRAINTS_check(below, constraints.get()); verdict != X509_V_OK) {
        return verdict;
      }
    }
    return common_name_is_host_ ? NAME_CONSTRAINTS_check_CN(path_.front(), constraints.get()) : X509_V_OK;
  }

  [[nodiscard]] int check_alone(X509& certificate) const {
    if (is_known(certificate, true)) {
      return X509_V_ERR_CERT_REJECTED;
    }
    const std::uint32_t flags = X509_get_extension_flags(&certificate);
    if ((flags & (EXFLAG_INVALID | EXFLAG_PROXY)) != 0) {
      return X509_V_ERR_INVALID_EXTENSION;
    }
    if ((flags & EXFLAG_CRITICAL) != 0) {
      return X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION;
    }
    if (X509_cmp_current_time(X509_get0_notBefore(&certificate)) >= 0) {
      return X509_V_ERR_CERT_NOT_YET_VALID;
    }
    if (X509_cmp_current_time(X509_get0_notAfter(&certificate)) <= 0) {
      return X509_V_ERR_CERT_HAS_EXPIRED;
    }
    const EVP_PKEY* const key = X509_get0_pubkey(&certificate);
    if (key == nullptr || EVP_PKEY_get_security_bits(key) < min_bits_) {
      return &certificate == path_.front() ? X509_V_ERR_EE_KEY_TOO_SMALL : X509_V_ERR_CA_KEY_TOO_SMALL;
    }
    // A certificate without the extended key usage extension is valid for all purposes.
    const std::uint32_t purposes = X509_get_extended_key_usage(&certificate);
    const std::uint32_t needed_purpose = is_of_client_ ? XKU_SSL_CLIENT : XKU_SSL_SERVER;
    return (purposes & (XKU_ANYEKU | needed_purpose)) != 0 ? X509_V_OK : X509_V_ERR_INVALID_PURPOSE;
  }

  X509_STORE_CTX& context_;
  const bool common_name_is_host_;
  const bool is_of_client_;
  int min_bits_ = 0;
  std::vector<X509*> path_;  ///< begins with the peer's leaf certificate
  int tries_left_ = kMaxIssuersTried;
  int verdict_;  ///< why no chain was found so far
  /// True once an issuer with a valid signature was found. `verdict_` then keeps the error for that issuer, which is
  /// more useful than the signature failures of other candidates.
  bool has_signer_ = false;
};

std::string_view remedy_for(long verdict) {
  switch (verdict) {
    case X509_V_ERR_EE_KEY_TOO_SMALL:
    case X509_V_ERR_CA_KEY_TOO_SMALL:
      return "issue it again with an RSA key of at least 2048 bits, or an ECDSA key with P-256";
    case X509_V_ERR_CA_MD_TOO_WEAK: return "issue the certificate again with SHA-256 in place of SHA-1 or MD5";
    case X509_V_ERR_INVALID_PURPOSE:
      return "its extendedKeyUsage, and that of its CAs, must allow serverAuth for a server, clientAuth for a "
             "client, and both for a member";
    case X509_V_ERR_INVALID_CA: return "a CA needs basicConstraints CA:TRUE, and keyCertSign in its keyUsage";
    case X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION:
    case X509_V_ERR_INVALID_EXTENSION:
      return "`openssl x509 -text` shows the extensions; issue the certificate again without that one";
    case X509_V_ERR_PERMITTED_VIOLATION:
    case X509_V_ERR_EXCLUDED_VIOLATION:
    case X509_V_ERR_UNSUPPORTED_CONSTRAINT_TYPE:
    case X509_V_ERR_UNSUPPORTED_NAME_SYNTAX:
      return "issue the certificate again with a subject and names that the CA's nameConstraints allow";
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return "its issuer has the name of a trusted CA, but a different key; add that issuer to the CA file, "
             "or issue the certificate again";
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
      return "add its CA to the CA file, and any intermediate CAs to the certificate's own file";
    default: return {};
  }
}

}  // namespace

bool verify_chain(X509_STORE_CTX& chain, bool common_name_is_host) {
  ERR_set_mark();  // an error left in OpenSSL's queue would fail the handshake
  const bool is_valid = X509_verify_cert(&chain) == 1;
  if (!is_valid && X509_STORE_CTX_get_error(&chain) == X509_V_OK) {
    X509_STORE_CTX_set_error(&chain, X509_V_ERR_UNSPECIFIED);
  }
  const int verdict = is_valid ? X509_V_OK : ChainSearch(chain, common_name_is_host).run();
  ERR_pop_to_mark();
  X509_STORE_CTX_set_error(&chain, verdict);
  return verdict == X509_V_OK;
}

std::string explain_verify_result(long verdict) {
  const std::string reason = X509_verify_cert_error_string(verdict);
  const std::string_view remedy = remedy_for(verdict);
  return remedy.empty() ? reason : reason + ": " + std::string(remedy);
}

}  // namespace quorate::tls
