#pragma once
// MIT's Kerberos library. It is loaded on demand, so the program also runs where the library is not installed.

#include <gssapi/gssapi.h>
#include <gssapi/gssapi_ext.h>

#include "base/result.h"

namespace quorate::kerberos {

struct Gssapi {
  decltype(&gss_accept_sec_context) accept_sec_context = nullptr;
  decltype(&gss_acquire_cred_from) acquire_cred_from = nullptr;
  decltype(&gss_canonicalize_name) canonicalize_name = nullptr;
  decltype(&gss_delete_sec_context) delete_sec_context = nullptr;
  decltype(&gss_display_name) display_name = nullptr;
  decltype(&gss_display_status) display_status = nullptr;
  decltype(&gss_import_name) import_name = nullptr;
  decltype(&gss_inquire_context) inquire_context = nullptr;
  decltype(&gss_release_buffer) release_buffer = nullptr;
  decltype(&gss_release_cred) release_cred = nullptr;
  decltype(&gss_release_name) release_name = nullptr;
  decltype(&gss_unwrap) unwrap = nullptr;
  decltype(&gss_wrap) wrap = nullptr;
};

/// Loads the GSSAPI library, which is never unloaded. Blocking. If the library is missing, the error names the package
/// to install.
[[nodiscard]] Result<Gssapi> load_gssapi();

}  // namespace quorate::kerberos
