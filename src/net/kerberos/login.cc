#include "net/kerberos/login.h"

#include <utility>

#include "net/kerberos/gssapi.h"

namespace quorate::kerberos {
namespace {

constexpr std::size_t kMaxNameBytes = 1000;   // limited, because every write by the client includes its principal name
constexpr std::size_t kMaxReasonBytes = 300;  // limits the length of error texts, which clients partly control
constexpr char kNoLayer = 1;                  // bit mask of security layers; this bit means "none"

char kKerberosBytes[] = "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02";           // 1.2.840.113554.1.2.2
char kPrincipalNameBytes[] = "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01";  // 1.2.840.113554.1.2.2.1
gss_OID_desc kKerberos{.length = sizeof kKerberosBytes - 1, .elements = kKerberosBytes};
gss_OID_desc kPrincipalName{.length = sizeof kPrincipalNameBytes - 1, .elements = kPrincipalNameBytes};

gss_buffer_desc buffer_of(ByteView bytes) {
  return {.length = bytes.size(), .value = const_cast<char*>(bytes.data())};  // the library only reads the bytes
}

/// Owns an output buffer that the GSSAPI library has allocated, and releases it on destruction.
class Output {
 public:
  explicit Output(const Gssapi& api) : api_(api) {}
  ~Output() {
    OM_uint32 ignored = 0;
    api_.release_buffer(&ignored, &bytes_);
  }
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  [[nodiscard]] gss_buffer_t get() { return &bytes_; }
  [[nodiscard]] std::string text() const { return {static_cast<const char*>(bytes_.value), bytes_.length}; }

 private:
  const Gssapi& api_;
  gss_buffer_desc bytes_{.length = 0, .value = nullptr};
};

std::string describe(const Gssapi& api, OM_uint32 code, int kind) {
  OM_uint32 ignored = 0;
  OM_uint32 more = 0;
  Output text(api);
  (void)api.display_status(&ignored, code, kind, &kKerberos, &more, text.get());
  return text.text().substr(0, kMaxReasonBytes);
}

/// Converts a GSSAPI status to an error. A status that requests more tokens or warns of replays is an error too,
/// because a login needs only one ticket and sends no token twice. `minor` is the Kerberos code, which is more specific
/// than `major`.
std::unexpected<Error> failure(const Gssapi& api, OM_uint32 major, OM_uint32 minor) {
  return fail(ErrorCode::invalid,
              minor != 0 ? describe(api, minor, GSS_C_MECH_CODE) : describe(api, major, GSS_C_GSS_CODE));
}

/// Converts a GSSAPI name to text, and releases the name.
Result<std::string> text_of(const Gssapi& api, gss_name_t name) {
  OM_uint32 minor = 0;
  Output text(api);
  const OM_uint32 major = api.display_name(&minor, name, text.get(), nullptr);
  OM_uint32 ignored = 0;
  api.release_name(&ignored, &name);
  return major != GSS_S_COMPLETE ? Result<std::string>(failure(api, major, minor)) : text.text();
}

std::string realm_of(std::string_view principal) { return std::string(principal.substr(principal.rfind('@') + 1)); }

/// Finds the default realm: passes a name without a realm to the library, and reads the realm that the library adds.
std::string read_default_realm(const Gssapi& api) {
  OM_uint32 minor = 0;
  gss_buffer_desc text = buffer_of("anybody");
  gss_name_t name = GSS_C_NO_NAME;
  if (api.import_name(&minor, &text, &kPrincipalName, &name) != GSS_S_COMPLETE) {
    return {};
  }
  gss_name_t whole = GSS_C_NO_NAME;
  const OM_uint32 major = api.canonicalize_name(&minor, name, &kKerberos, &whole);
  OM_uint32 ignored = 0;
  api.release_name(&ignored, &name);
  const Result<std::string> principal = major == GSS_S_COMPLETE ? text_of(api, whole) : std::string();
  return principal && principal->find('@') != std::string::npos ? realm_of(*principal) : std::string();
}

}  // namespace

// ---- the key

ServiceKey::ServiceKey(std::unique_ptr<const Gssapi> api) : api_(std::move(api)) {}

ServiceKey::~ServiceKey() {
  OM_uint32 ignored = 0;
  api_->release_cred(&ignored, &credential_);
}

Result<std::shared_ptr<const ServiceKey>> ServiceKey::open(const std::string& principal, const std::string& file) {
  const Result<Gssapi> loaded = load_gssapi();
  QUORATE_TRY(loaded);
  const auto key = std::make_shared<ServiceKey>(std::make_unique<const Gssapi>(*loaded));
  const Gssapi& api = *key->api_;
  OM_uint32 minor = 0;
  gss_name_t name = GSS_C_NO_NAME;
  if (!principal.empty()) {
    gss_buffer_desc text = buffer_of(principal);
    if (const OM_uint32 major = api.import_name(&minor, &text, &kPrincipalName, &name); major != GSS_S_COMPLETE) {
      return failure(api, major, minor);
    }
  }
  gss_key_value_element_desc keytab{.key = "keytab", .value = file.c_str()};
  const gss_key_value_set_desc store{.count = 1, .elements = &keytab};
  gss_OID_set_desc mechanisms{.count = 1, .elements = &kKerberos};
  const OM_uint32 major =
      api.acquire_cred_from(&minor, name, GSS_C_INDEFINITE, &mechanisms, GSS_C_ACCEPT,
                            file.empty() ? GSS_C_NO_CRED_STORE : &store, &key->credential_, nullptr, nullptr);
  OM_uint32 ignored = 0;
  api.release_name(&ignored, &name);
  if (major != GSS_S_COMPLETE) {
    const std::string what = principal.empty() ? "the keys" : "the key of '" + principal + "'";
    return fail(ErrorCode::invalid, what + " in " + (file.empty() ? "the system's keytab" : "'" + file + "'") +
                                        " cannot be used: " + failure(api, major, minor).error().text);
  }
  key->default_realm_ = read_default_realm(api);
  return key;
}

// ---- a login

Login::~Login() {
  OM_uint32 ignored = 0;
  key_->api_->delete_sec_context(&ignored, &context_, GSS_C_NO_BUFFER);
}

Result<std::optional<std::string>> Login::respond(ByteView token) {
  if (token.size() > kMaxTokenBytes) {
    return fail(ErrorCode::invalid, "a token of " + std::to_string(token.size()) + " bytes; the limit is " +
                                        std::to_string(kMaxTokenBytes));
  }
  switch (std::exchange(stage_, Stage::done)) {
    case Stage::ticket: return handle_ticket(token);
    case Stage::offer: return offer_layers();
    case Stage::choice: QUORATE_TRY(handle_choice(token)); return std::nullopt;
    case Stage::done: break;
  }
  return fail(ErrorCode::invalid, "a token after the end of the login");
}

Result<std::optional<std::string>> Login::handle_ticket(ByteView token) {
  if (token.empty()) {
    return fail(ErrorCode::invalid, "the client does not use Kerberos");
  }
  const Gssapi& api = *key_->api_;
  OM_uint32 minor = 0;
  gss_buffer_desc input = buffer_of(token);
  Output output(api);
  const OM_uint32 major =
      api.accept_sec_context(&minor, &context_, key_->credential_, &input, GSS_C_NO_CHANNEL_BINDINGS, nullptr, nullptr,
                             output.get(), nullptr, nullptr, nullptr);
  if (major != GSS_S_COMPLETE) {
    return failure(api, major, minor);
  }
  if (output.text().empty()) {
    return offer_layers();
  }
  stage_ = Stage::offer;
  return output.text();
}

/// Offers "no security layer" to the client. The offer is one byte with a bit mask of the security layers, followed by
/// three bytes with the maximum message size.
Result<std::optional<std::string>> Login::offer_layers() {
  const Gssapi& api = *key_->api_;
  const std::string layers{kNoLayer, 0, 0, 0};
  OM_uint32 minor = 0;
  gss_buffer_desc input = buffer_of(layers);
  Output output(api);
  const OM_uint32 major = api.wrap(&minor, context_, 0, GSS_C_QOP_DEFAULT, &input, nullptr, output.get());
  if (major != GSS_S_COMPLETE) {
    return failure(api, major, minor);
  }
  stage_ = Stage::choice;
  return output.text();
}

/// Handles the client's choice of a SASL security layer. The token has the same four bytes as the server's offer of
/// layers, followed by an authorization id. That id is ignored, as in ZooKeeper: a client is always the principal of
/// its ticket.
Status Login::handle_choice(ByteView token) {
  const Gssapi& api = *key_->api_;
  OM_uint32 minor = 0;
  gss_buffer_desc input = buffer_of(token);
  Output output(api);
  const OM_uint32 major = api.unwrap(&minor, context_, &input, output.get(), nullptr, nullptr);
  if (major != GSS_S_COMPLETE) {
    return failure(api, major, minor);
  }
  const std::string choice = output.text();
  if (choice.size() < 4 || choice.front() != kNoLayer) {
    return fail(ErrorCode::invalid, "the client requested a SASL security layer, which is not supported",
                "use TLS instead");
  }
  return read_names();
}

Status Login::read_names() {
  const Gssapi& api = *key_->api_;
  OM_uint32 minor = 0;
  gss_name_t client = GSS_C_NO_NAME;
  gss_name_t service = GSS_C_NO_NAME;
  const OM_uint32 major =
      api.inquire_context(&minor, context_, &client, &service, nullptr, nullptr, nullptr, nullptr, nullptr);
  if (major != GSS_S_COMPLETE) {
    return failure(api, major, minor);
  }
  Result<std::string> client_text = text_of(api, client);
  Result<std::string> service_text = text_of(api, service);
  if (!client_text || !service_text) {
    return std::unexpected((client_text ? service_text : client_text).error());
  }
  if (client_text->starts_with("WELLKNOWN/")) {
    return fail(ErrorCode::invalid, "the client is anonymous");
  }
  if (client_text->size() > kMaxNameBytes) {
    return fail(ErrorCode::invalid, "the client's name has " + std::to_string(client_text->size()) + " bytes");
  }
  client_ = std::move(*client_text);
  own_realm_ = key_->default_realm_.empty() ? realm_of(*service_text) : key_->default_realm_;
  return {};
}

}  // namespace quorate::kerberos
