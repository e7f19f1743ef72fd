#include "net/tls/certificate_files.h"

#include <fstream>

#include <gtest/gtest.h>
#include <openssl/pem.h>

#include "env/posix/input/text_file.h"
#include "net/tls/certificates_for_test.h"

namespace quorate::tls {
namespace {

class CertificateFilesTest : public ::testing::Test {
 protected:
  std::string text_of(const std::string& name) const { return posix::read_small_file(files_.path(name)).value(); }
  void save(const std::string& name, const std::string& text) const { std::ofstream(files_.path(name)) << text; }
  std::string verdict(const std::string& certificate, const std::string& key, const std::string& password = "") const {
    const SslContext context(SSL_CTX_new(TLS_server_method()));
    const Status used = use_certificate(*context, files_.path(certificate), files_.path(key), password);
    return used ? "usable" : used.error().text;
  }

  const CertificateFolder files_;
};

TEST_F(CertificateFilesTest, PemIsReadAsPeopleSaveIt) {
  for (const char* before : {"", "\xEF\xBB\xBF", "0 s:CN = server\n   i:CN = ca\n"}) {
    for (const char* line_end : {"\n", "\r\n", "\r", "\n\n", "\r\r\n", " \n  "}) {
      std::string saved = before;
      for (const char letter : text_of("server.pem") + text_of("ca.pem") + text_of("server-key.pem")) {
        saved += letter == '\n' ? std::string(line_end) : std::string(1, letter);
      }
      save("saved", saved);
      EXPECT_EQ(verdict("saved", "saved"), "usable");
      EXPECT_EQ(read_authorities(files_.path("saved"), "").value().size(), 2U);
    }
  }
}

TEST_F(CertificateFilesTest, AHalfWrittenFileIsRefused) {
  save("half", text_of("server.pem") + text_of("ca.pem").substr(0, 200));
  EXPECT_TRUE(verdict("half", "server-key.pem").contains("certificate 2 is damaged or incomplete"));
  EXPECT_FALSE(read_authorities(files_.path("half"), ""));
  save("empty", "");
  EXPECT_TRUE(verdict("empty", "server-key.pem").contains("has no certificate"));
  EXPECT_FALSE(read_authorities(files_.path("empty"), ""));
}

TEST_F(CertificateFilesTest, AnEncryptedKeyNeedsItsPassword) {
  const PrivateKey key(PEM_read_bio_PrivateKey(pem_reader(text_of("server-key.pem")).get(), nullptr, nullptr, nullptr));
  for (const auto write : {&PEM_write_bio_PrivateKey, &PEM_write_bio_PrivateKey_traditional}) {
    std::string password = "secret";
    ASSERT_EQ(write(BioOwner(BIO_new_file(files_.path("locked").c_str(), "w")).get(), key.get(), EVP_aes_128_cbc(),
                    nullptr, 0, nullptr, password.data()),
              1);
    EXPECT_EQ(verdict("server.pem", "locked", password), "usable");
    EXPECT_TRUE(verdict("server.pem", "locked").contains("the key is encrypted; decrypt it"));
    EXPECT_TRUE(verdict("server.pem", "locked", "other").contains("another password"));
  }
}

}  // namespace
}  // namespace quorate::tls
