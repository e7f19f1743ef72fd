#include "net/tls/certificate_files.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <optional>
#include <utility>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/stat.h>

#include "env/posix/input/text_file.h"
#include "net/tls/key_store.h"
#include "net/tls/system_authorities.h"

namespace quorate::tls {
namespace {

/// A file that has been read, with its role for error messages.
struct CertificateFile {
  std::string what;  ///< such as "certificate 'server.pem'"
  std::string bytes;

  [[nodiscard]] std::unexpected<Error> error(const std::string& cause) const {
    return fail(ErrorCode::invalid, what + ": " + cause);
  }
  [[nodiscard]] bool has_pem_key() const { return bytes.contains("PRIVATE KEY-----"); }
  [[nodiscard]] bool has_pem_certificate() const { return bytes.contains("CERTIFICATE-----"); }
};

Result<CertificateFile> read_certificate_file(const std::string& role, const std::string& path) {
  Result<std::string> bytes = posix::read_small_file(path);
  if (!bytes) {
    return fail(ErrorCode::invalid, role + ": " + bytes.error().text);
  }
  return CertificateFile{role + " '" + path + "'", std::move(*bytes)};
}

/// Empty if the file has none. Fails if one is damaged or incomplete.
Result<std::vector<Certificate>> pem_certificates(const CertificateFile& file) {
  const BioOwner reader = pem_reader(file.bytes);
  std::vector<Certificate> certificates;
  while (Certificate next{PEM_read_bio_X509_AUX(reader.get(), nullptr, nullptr, nullptr)}) {
    certificates.push_back(std::move(next));
  }
  const bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  const std::string reason = take_openssl_error();
  if (!is_at_end) {
    return file.error("certificate " + std::to_string(certificates.size() + 1) +
                      " is damaged or incomplete: " + reason);
  }
  return certificates;
}

Result<PrivateKey> pem_key(const CertificateFile& file, const std::string& password) {
  struct Request {
    const std::string& password;
    bool is_encrypted = false;
  } request{password};
  // Without a callback, OpenSSL would prompt on the terminal.
  const auto give_password = [](char* to, int size, int /*is_writing*/, void* data) {
    Request& asked = *static_cast<Request*>(data);
    asked.is_encrypted = true;
    return asked.password.empty() ? -1 : static_cast<int>(asked.password.copy(to, static_cast<std::size_t>(size)));
  };
  PrivateKey key(PEM_read_bio_PrivateKey(pem_reader(file.bytes).get(), nullptr, give_password, &request));
  const std::string reason = take_openssl_error();
  if (key != nullptr) {
    return key;
  }
  if (request.is_encrypted) {
    return file.error(password.empty() ? "the key is encrypted; decrypt it with `openssl pkey -in FILE -out NEW-FILE`"
                                       : "the key is encrypted with another password");
  }
  if (file.has_pem_key()) {
    return file.error("the key is damaged or incomplete: " + reason);
  }
  return file.error(file.has_pem_certificate() ? "the file has a certificate, but no private key"
                                               : "the file has no private key in PEM format");
}

std::unexpected<Error> no_certificate_in(const CertificateFile& file) {
  return file.error(file.has_pem_key() ? "the file has a private key, but no certificate"
                                       : "the file has no certificate in PEM, PKCS12 or JKS format");
}

Result<KeyStore> read_identity(const std::string& cert_file, const std::string& key_file, const std::string& password) {
  const Result<CertificateFile> file = read_certificate_file("certificate", cert_file);
  QUORATE_TRY(file);
  if (std::optional<Result<KeyStore>> store = parse_key_store(file->bytes, password)) {
    return *store ? std::move(*store) : file->error(store->error().text);
  }
  Result<std::vector<Certificate>> chain = pem_certificates(*file);
  QUORATE_TRY(chain);
  const Result<CertificateFile> of_key = key_file == cert_file ? file : read_certificate_file("key", key_file);
  QUORATE_TRY(of_key);
  if (chain->empty() && file->has_pem_key() && of_key->has_pem_certificate()) {
    return fail(ErrorCode::invalid,
                "the certificate and its key are swapped: '" + cert_file + "' is the key, and '" + key_file +
                    "' is the certificate",
                "exchange the two settings");
  }
  if (chain->empty()) {
    return no_certificate_in(*file);
  }
  Result<PrivateKey> key = pem_key(*of_key, password);
  QUORATE_TRY(key);
  KeyStore identity{.key = std::move(*key), .certificate = std::move(chain->front()), .others = {}, .authorities = {}};
  std::move(chain->begin() + 1, chain->end(), std::back_inserter(identity.others));
  return identity;
}

Status use_system_authorities(SSL_CTX& context) {
  const SystemAuthorities system = find_system_authorities();
  if (!system.file.empty() && SSL_CTX_load_verify_file(&context, system.file.c_str()) != 1) {
    return fail(ErrorCode::invalid,
                "the system's certificate authorities in '" + system.file + "': " + take_openssl_error(),
                "set SSL_CERT_FILE to a PEM file");
  }
  if (!system.directories.empty() && SSL_CTX_load_verify_dir(&context, system.directories.c_str()) != 1) {
    return fail(ErrorCode::invalid,
                "the system's certificate authorities in '" + system.directories + "': " + take_openssl_error());
  }
  return {};
}

}  // namespace

std::vector<std::string> files_of(const Settings& settings) {
  std::vector<std::string> paths{settings.cert_file,       settings.key_file,        settings.client_cert_file,
                                 settings.client_key_file, settings.trusted_ca_file, settings.crl_file};
  std::erase(paths, "");
  return paths;
}

bool has_pipe(const Settings& settings) {
  std::error_code ignored;
  return std::ranges::any_of(files_of(settings),
                             [&ignored](const std::string& path) { return std::filesystem::is_other(path, ignored); });
}

std::string fingerprint_of_files(const std::vector<std::string>& paths) {
  std::string text;
  for (const std::string& path : paths) {
    struct stat about{};
    if (::stat(path.c_str(), &about) == 0) {
      for (const auto number :
           {static_cast<std::int64_t>(about.st_ino), static_cast<std::int64_t>(about.st_size),
            static_cast<std::int64_t>(about.st_mtim.tv_sec), static_cast<std::int64_t>(about.st_mtim.tv_nsec),
            static_cast<std::int64_t>(about.st_ctim.tv_sec), static_cast<std::int64_t>(about.st_ctim.tv_nsec)}) {
        text += std::to_string(number) + ' ';
      }
    }
    text += '\n';
  }
  return text;
}

BioOwner pem_reader(std::string_view bytes) {
  const std::string text = posix::normalize_text(bytes).value_or(std::string(bytes));
  BioOwner reader(BIO_new(BIO_s_mem()));
  BIO_set_mem_eof_return(reader.get(), 0);
  for (const posix::TextLine& line : posix::content_lines(text)) {
    // OpenSSL takes a blank line for the end of the headers. Only an encrypted key has them, and this one is their
    // last.
    const std::string whole = std::string(line.text) + (line.text.starts_with("DEK-Info:") ? "\n\n" : "\n");
    BIO_write(reader.get(), whole.data(), static_cast<int>(whole.size()));
  }
  return reader;
}

Result<std::vector<Certificate>> read_authorities(const std::string& path, const std::string& password) {
  const Result<CertificateFile> file = read_certificate_file("certificate authorities", path);
  QUORATE_TRY(file);
  if (std::optional<Result<KeyStore>> store = parse_key_store(file->bytes, password)) {
    if (!*store || (*store)->authorities.empty()) {
      return file->error(*store ? "the store has no trusted certificate" : store->error().text);
    }
    return std::move((*store)->authorities);
  }
  Result<std::vector<Certificate>> certificates = pem_certificates(*file);
  if (certificates && certificates->empty()) {
    return no_certificate_in(*file);
  }
  return certificates;
}

Status use_certificate(SSL_CTX& context, const std::string& cert_file, const std::string& key_file,
                       const std::string& password) {
  const Result<KeyStore> identity = read_identity(cert_file, key_file, password);
  QUORATE_TRY(identity);
  if (identity->key == nullptr) {
    return fail(ErrorCode::invalid, "certificate '" + cert_file + "': the store has no private key");
  }
  const auto add_to_chain = [&context](const Certificate& other) {
    return SSL_CTX_add1_chain_cert(&context, other.get()) == 1;
  };
  if (SSL_CTX_use_certificate(&context, identity->certificate.get()) != 1 ||
      !std::ranges::all_of(identity->others, add_to_chain)) {
    return fail(ErrorCode::invalid, "certificate '" + cert_file + "': " + take_openssl_error());
  }
  if (SSL_CTX_use_PrivateKey(&context, identity->key.get()) != 1 || SSL_CTX_check_private_key(&context) != 1) {
    return fail(ErrorCode::invalid,
                "key '" + key_file + "' for the certificate '" + cert_file + "': " + take_openssl_error());
  }
  return {};
}

Status use_authorities(SSL_CTX& context, const std::string& ca_file, const std::string& password) {
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(&context), X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_TRUSTED_FIRST);
  if (ca_file.empty()) {
    return use_system_authorities(context);
  }
  const Result<std::vector<Certificate>> authorities = read_authorities(ca_file, password);
  QUORATE_TRY(authorities);
  for (const Certificate& authority : *authorities) {
    X509_STORE_add_cert(SSL_CTX_get_cert_store(&context), authority.get());
    SSL_CTX_add_client_CA(&context, authority.get());
  }
  return {};
}

}  // namespace quorate::tls
