// Parses arbitrary bytes as a key store, as a token, and as a SASL response.
//
// Input: parts. The target also signs the first part as a JKS file, and the first two as a JSON Web Token, because
// nothing is parsed until the signature is verified.

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "codec/base64.h"
#include "etcd/hosting/jwt.h"
#include "etcd/hosting/otlp_traces.h"
#include "etcd/service/simple_tokens.h"
#include "net/tls/certificate_generator.h"
#include "net/tls/jks.h"
#include "simulator/fakes/loop.h"
#include "target.h"
#include "zookeeper/api/auth/digest_md5.h"
#include "zookeeper/api/auth/kerberos_names.h"
#include "zookeeper/tree/jute.h"

namespace quorate::fuzz::credentials {

constexpr ByteView kSecret = "a secret of some length";

const unsigned char* raw(ByteView bytes) { return reinterpret_cast<const unsigned char*>(bytes.data()); }
unsigned char* raw(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

std::string base64_url(ByteView bytes) { return codec::to_base64(bytes, codec::Base64::url); }

std::string signed_token(ByteView header, ByteView claims) {
  std::string content = base64_url(header) + "." + base64_url(claims);
  std::string signature(SHA256_DIGEST_LENGTH, '\0');
  HMAC(EVP_sha256(), kSecret.data(), kSecret.size(), raw(content), content.size(), raw(signature), nullptr);
  return content + "." + base64_url(signature);
}

/// Signs with the empty password.
std::string signed_key_store(ByteView content) {
  std::string summed = "Mighty Aphrodite" + text(content);
  std::string sum(SHA_DIGEST_LENGTH, '\0');
  SHA1(raw(summed), summed.size(), raw(sum));
  return text(content) + sum;
}

void run(ByteView input) {
  static const fakes::TestLoop clock;
  static const auto jwt =
      etcd::Jwt::open({.is_jwt = true, .method = "HS256", .private_key = write_file("secret", kSecret)}, clock).value();
  (void)jwt->verify(input);
  if (const std::vector<Buffer> parts = split(input); parts.size() == 2) {
    (void)jwt->verify(signed_token(parts[0].view(), parts[1].view()));
  }
  (void)etcd::index_of_token(input);
  (void)etcd::parse_trace_parent(input);
  (void)tls::read_jks(signed_key_store(input), "");
  (void)zookeeper::KerberosNames{.removes_host = true}.user_of(text(input), "REALM");
  const zookeeper::SaslUsers users{{"alice", "secret"}};
  zookeeper::DigestMd5 login("nonce");
  (void)login.respond("", users);
  (void)login.respond(input, users);
}

/// One CA certificate, and one key that cannot be decrypted.
std::string key_store() {
  const tls::KeyAndCertificate made = tls::make_certificate({.common_name = "a"}).value();
  std::string der(static_cast<std::size_t>(i2d_X509(made.certificate.get(), nullptr)), '\0');
  unsigned char* end = raw(der);
  i2d_X509(made.certificate.get(), &end);
  const std::string name_and_time = std::string("\0\1a", 3) + std::string(8, '\0');
  zookeeper::tree::JuteWriter out;  // big-endian, as JKS
  out.encoded("\xFE\xED\xFE\xED");
  out.int32(/*version=*/1);
  out.int32(/*entries=*/2);
  out.int32(2);
  out.encoded(name_and_time);
  out.buffer(der);
  out.int32(1);
  out.encoded(name_and_time);
  out.buffer("\x30\x39\x30\x05\x06\x03\x2B\x06\x01\x04\x30" + std::string(48, 'k'));
  return out.take();
}

Seeds seeds() {
  const std::string header = R"({"alg":"HS256","typ":"JWT"})";
  const std::string claims = R"({"username":"ro\u00f6t","revision":7,"exp":1800000000,"nbf":1.5,"x":[{},null]})";
  return {join({header, claims}),
          join({header, R"({"username":"a","revision":1,"exp":7e36,"nbf":-7e36})"}),
          join({header, R"({"username":"a","revision":.nan})"}),
          signed_token(header, claims),
          key_store(),
          "abcdefghijklmnop.12",
          "alice/host@REALM",
          "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
          R"(charset=utf-8,username="alice",realm="zk-sasl-md5",nonce="nonce",nc=00000001,cnonce="cn",maxbuf=65536,)"
          R"(digest-uri="zookeeper/zk-sasl-md5",response=1d5b28bb8c1610ad3691fb4082fb1009,qop=auth)"};
}

const Target kTarget("credentials", seeds, run);

}  // namespace quorate::fuzz::credentials
