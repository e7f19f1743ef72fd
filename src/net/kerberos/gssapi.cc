#include "net/kerberos/gssapi.h"

#include <string>

#include <dlfcn.h>

namespace quorate::kerberos {
namespace {

constexpr const char* kLibrary = "libgssapi_krb5.so.2";

}  // namespace

Result<Gssapi> load_gssapi() {
  void* const library = ::dlopen(kLibrary, RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) {
    return fail(ErrorCode::invalid,
                "Kerberos requires the MIT Kerberos library; on Debian: apt-get install libgssapi-krb5-2 (" +
                    std::string(::dlerror()) + ")");
  }
  Gssapi api;
  std::string missing;
  const auto find = [&]<class Function>(Function& function, const char* name) {
    function = reinterpret_cast<Function>(::dlsym(library, name));
    missing = function == nullptr ? name : missing;
  };
  find(api.accept_sec_context, "gss_accept_sec_context");
  find(api.acquire_cred_from, "gss_acquire_cred_from");
  find(api.canonicalize_name, "gss_canonicalize_name");
  find(api.delete_sec_context, "gss_delete_sec_context");
  find(api.display_name, "gss_display_name");
  find(api.display_status, "gss_display_status");
  find(api.import_name, "gss_import_name");
  find(api.inquire_context, "gss_inquire_context");
  find(api.release_buffer, "gss_release_buffer");
  find(api.release_cred, "gss_release_cred");
  find(api.release_name, "gss_release_name");
  find(api.unwrap, "gss_unwrap");
  find(api.wrap, "gss_wrap");
  if (!missing.empty()) {
    return fail(ErrorCode::invalid, std::string(kLibrary) + " has no " + missing + "; is it the MIT Kerberos library?");
  }
  return api;
}

}  // namespace quorate::kerberos
