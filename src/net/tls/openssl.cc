#include "net/tls/openssl.h"

#include <cstring>

#include <openssl/err.h>

#include "net/tls/certificate_chain.h"

namespace quorate::tls {

std::string take_openssl_error() {
  // If a file cannot be opened, only the first error has errno. The last one is just "system lib".
  const unsigned long first = ERR_peek_error();
  const unsigned long code = ERR_SYSTEM_ERROR(first) ? first : ERR_peek_last_error();
  ERR_clear_error();
  if (code == 0) {
    return "unknown reason";
  }
  if (ERR_SYSTEM_ERROR(code)) {
    return std::strerror(static_cast<int>(ERR_GET_REASON(code)));
  }
  if (ERR_GET_LIB(code) == ERR_LIB_SSL) {  // these errors are about our own certificate
    switch (ERR_GET_REASON(code)) {
      case SSL_R_EE_KEY_TOO_SMALL: return explain_verify_result(X509_V_ERR_EE_KEY_TOO_SMALL);
      case SSL_R_CA_KEY_TOO_SMALL: return explain_verify_result(X509_V_ERR_CA_KEY_TOO_SMALL);
      case SSL_R_CA_MD_TOO_WEAK: return explain_verify_result(X509_V_ERR_CA_MD_TOO_WEAK);
      default: break;
    }
  }
  const char* const reason = ERR_reason_error_string(code);
  return reason == nullptr ? "OpenSSL error " + std::to_string(code) : reason;
}

}  // namespace quorate::tls
