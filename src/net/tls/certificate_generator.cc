#include "net/tls/certificate_generator.h"

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>

#include <fcntl.h>
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include "base/text.h"
#include "env/address.h"
#include "env/posix/files.h"

namespace quorate::tls {
namespace {

constexpr int kSerialBits = 127;

std::string text_in(BIO& memory) {
  char* text = nullptr;
  const long size = BIO_get_mem_data(&memory, &text);
  return {text, static_cast<std::size_t>(size)};
}

void set_name(X509& certificate, const CertificateRequest& request) {
  X509_NAME* const name = X509_get_subject_name(&certificate);
  const auto add = [name](const char* field, const std::string& value) {
    X509_NAME_add_entry_by_txt(name, field, MBSTRING_UTF8, reinterpret_cast<const unsigned char*>(value.data()),
                               static_cast<int>(value.size()), -1, 0);
  };
  add("O", request.organization);
  if (!request.common_name.empty()) {
    add("CN", request.common_name);
  }
}

void set_serial(X509& certificate, long serial) {
  if (serial != 0) {
    ASN1_INTEGER_set(X509_get_serialNumber(&certificate), serial);
    return;
  }
  using Number = std::unique_ptr<BIGNUM, Deleter<&BN_free>>;
  const Number random(BN_new());
  BN_rand(random.get(), kSerialBits, BN_RAND_TOP_ANY, BN_RAND_BOTTOM_ANY);
  BN_to_ASN1_INTEGER(random.get(), X509_get_serialNumber(&certificate));
}

bool add_extension(X509& certificate, X509& issuer, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, &issuer, &certificate, nullptr, nullptr, 0);
  using Extension = std::unique_ptr<X509_EXTENSION, Deleter<&X509_EXTENSION_free>>;
  const Extension extension(X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
  return extension != nullptr && X509_add_ext(&certificate, extension.get(), -1) == 1;
}

std::string alternative_names(const std::vector<std::string>& hosts) {
  return join(hosts, ",", [](const std::string& host) {
    return env::is_ip(host) ? "IP:" + host.substr(0, host.find('%')) : "DNS:" + host;  // without an IPv6 zone
  });
}

bool add_extensions(X509& certificate, X509& issuer, const CertificateRequest& request) {
  return add_extension(certificate, issuer, NID_basic_constraints,
                       request.is_ca ? "critical,CA:TRUE" : "critical,CA:FALSE") &&
         add_extension(certificate, issuer, NID_key_usage,
                       request.is_ca ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature") &&
         (request.is_ca || request.usage.empty() ||
          add_extension(certificate, issuer, NID_ext_key_usage, request.usage)) &&
         (request.hosts.empty() ||
          add_extension(certificate, issuer, NID_subject_alt_name, alternative_names(request.hosts)));
}

Status write_private(const std::string& path, const std::string& text) {
  const posix::Descriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  const bool written =
      file.is_open() && ::write(file.get(), text.data(), text.size()) == static_cast<ssize_t>(text.size());
  return written ? Status() : fail(ErrorCode::io, "cannot write '" + path + "': " + std::strerror(errno));
}

bool is_valid_now(const std::string& path) {
  const BioOwner file(BIO_new_file(path.c_str(), "rb"));
  const Certificate certificate(file == nullptr ? nullptr : PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr));
  const bool valid = certificate != nullptr && X509_cmp_current_time(X509_get0_notAfter(certificate.get())) > 0;
  if (certificate == nullptr) {
    (void)take_openssl_error();
  }
  return valid;
}

}  // namespace

std::string KeyAndCertificate::key_pem() const {
  const BioOwner memory(BIO_new(BIO_s_mem()));
  PEM_write_bio_PrivateKey(memory.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  return text_in(*memory);
}

std::string KeyAndCertificate::certificate_pem() const {
  const BioOwner memory(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(memory.get(), certificate.get());
  return text_in(*memory);
}

Result<KeyAndCertificate> make_certificate(const CertificateRequest& request, const KeyAndCertificate* issuer) {
  KeyAndCertificate made{PrivateKey(EVP_EC_gen("P-256")), Certificate(X509_new())};
  if (made.key == nullptr || made.certificate == nullptr) {
    return fail(ErrorCode::io, "cannot generate a key: " + take_openssl_error());
  }
  X509& certificate = *made.certificate;
  X509& signer = issuer == nullptr ? certificate : *issuer->certificate;
  X509_set_version(&certificate, X509_VERSION_3);
  set_serial(certificate, request.serial);
  set_name(certificate, request);
  X509_set_issuer_name(&certificate, X509_get_subject_name(&signer));
  X509_set_pubkey(&certificate, made.key.get());
  X509_gmtime_adj(X509_getm_notBefore(&certificate), static_cast<long>(request.begins_in.count()));
  X509_gmtime_adj(X509_getm_notAfter(&certificate), static_cast<long>((request.begins_in + request.valid_for).count()));
  if (!add_extensions(certificate, signer, request) ||
      X509_sign(&certificate, issuer == nullptr ? made.key.get() : issuer->key.get(), EVP_sha256()) == 0) {
    return fail(ErrorCode::invalid, "cannot generate a certificate: " + take_openssl_error());
  }
  return made;
}

Status ensure_self_signed(const std::string& directory, const CertificateRequest& request) {
  const std::string key = directory + "/key.pem";
  const std::string certificate = directory + "/cert.pem";
  if (std::filesystem::exists(key) && is_valid_now(certificate)) {
    return {};
  }
  std::error_code failed;
  std::filesystem::create_directories(directory, failed);
  if (failed) {
    return fail(ErrorCode::io, "cannot create '" + directory + "': " + failed.message());
  }
  const Result<KeyAndCertificate> made = make_certificate(request);
  QUORATE_TRY(made);
  QUORATE_TRY(write_private(key, made->key_pem()));
  return write_private(certificate, made->certificate_pem());
}

}  // namespace quorate::tls
