// Tests two sessions in memory: which peers are accepted, and how data is transferred.

#include "net/tls/session.h"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>
#include <openssl/x509v3.h>
#include <sys/resource.h>

#include "net/tls/certificate_rules.h"
#include "net/tls/certificates_for_test.h"

namespace quorate::tls {
namespace {

using Progress = Session::Progress;

class SessionPair : public ::testing::Test {
 protected:
  void begin(const Settings& server_settings, const Settings& client_settings, const std::string& name = "127.0.0.1") {
    server_files = *Credentials::load(server_settings);
    client_files = *Credentials::load(client_settings);
    reconnect(name);
  }
  void reconnect(const std::string& name = "127.0.0.1") {
    server = Session::for_server(server_files->for_server(), "127.0.0.1");
    client = Session::for_client(*client_files->for_client(), name);
  }

  /// Exchanges bytes in chunks until both are done or one has failed. True if both are done.
  bool shake_hands(std::size_t piece = 100'000) {
    client_progress = client->handshake({});
    server_progress = Progress::needs_bytes;
    for (bool moved = true; moved;) {
      moved = feed(*client, *server, server_progress, piece);
      moved = feed(*server, *client, client_progress, piece) || moved;
    }
    return client_progress == Progress::done && server_progress == Progress::done;
  }

  static bool feed(Session& from, Session& to, Progress& progress, std::size_t piece) {
    const std::string bytes = from.take_output();
    for (std::size_t at = 0; at < bytes.size(); at += piece) {
      const ByteView part = ByteView(bytes).substr(at, piece);
      if (progress == Progress::needs_bytes) {
        progress = to.handshake(part);
      } else if (progress == Progress::done) {
        std::ignore = content(to, part);
      }
    }
    return !bytes.empty();
  }

  static std::string content(Session& to, ByteView bytes) {
    std::string text;
    std::vector<char> space(20'000);
    to.add_input(bytes);
    while (const std::size_t size = to.read(space)) {
      text.append(space.data(), size);
    }
    return text;
  }

  /// Why the server refuses this client; empty: it accepts it.
  std::string refusal(const Settings& client_settings, const Settings& server_settings) {
    begin(server_settings, client_settings);
    return shake_hands() ? "" : server->failure();
  }

  CertificateFolder files;
  std::unique_ptr<Credentials> server_files;
  std::unique_ptr<Credentials> client_files;
  std::unique_ptr<Session> server;
  std::unique_ptr<Session> client;
  Progress client_progress = Progress::needs_bytes;
  Progress server_progress = Progress::needs_bytes;
};

TEST_F(SessionPair, AHandshakeMayArriveByteByByte) {
  begin(files.strict_server(), files.client());
  ASSERT_TRUE(shake_hands(1)) << server->failure() << client->failure();
  EXPECT_EQ(server->peer_common_name(), "root");
  const Buffer hello = Buffer::copy_of("hello");
  EXPECT_EQ(content(*server, client->encrypt({&hello, 1}).view()), "hello");
  EXPECT_EQ(content(*client, server->encrypt({&hello, 1}).view()), "hello");
}

TEST_F(SessionPair, ChunksOfOneWriteShareARecord) {
  begin(files.server(), files.client_without_certificate());
  ASSERT_TRUE(shake_hands());
  const std::vector<Buffer> chunks = {Buffer::copy_of("a"), Buffer::copy_of(std::string(500, 'b')),
                                      Buffer::copy_of("c")};
  const Buffer records = server->encrypt(chunks);
  EXPECT_EQ(records.size(), 502U + 22);  // header of 5 bytes, content type, tag of 16
  EXPECT_EQ(content(*client, records.view()), "a" + std::string(500, 'b') + "c");
}

TEST_F(SessionPair, LargeContentArrivesWhole) {
  begin(files.server(), files.client_without_certificate());
  ASSERT_TRUE(shake_hands());
  std::string sent;
  std::vector<Buffer> chunks;
  for (std::size_t i = 0; i < 60; ++i) {
    const std::string chunk(1 + i * 997, static_cast<char>('a' + i % 26));
    sent += chunk;
    chunks.push_back(Buffer::copy_of(chunk));
  }
  const Buffer records = client->encrypt(chunks);
  std::string received;
  for (std::size_t at = 0; at < records.size(); at += 7777) {
    received += content(*server, records.view().substr(at, 7777));
  }
  EXPECT_EQ(received, sent);
}

TEST_F(SessionPair, ContentThatComesWithTheHandshakeIsNotLost) {
  begin(files.server(), files.client_without_certificate());
  client_progress = client->handshake({});
  EXPECT_EQ(server->handshake(client->take_output()), Progress::needs_bytes);
  EXPECT_EQ(client->handshake(server->take_output()), Progress::done);
  const Buffer early = Buffer::copy_of("early");
  EXPECT_EQ(server->handshake(client->encrypt({&early, 1}).view()), Progress::done);
  const Buffer late = Buffer::copy_of(" late");
  EXPECT_EQ(content(*server, client->encrypt({&late, 1}).view()), "early late");
}

TEST_F(SessionPair, OnlyClientsWithAGoodCertificateAreAccepted) {
  const auto hour = std::chrono::hours(1);
  files.issue("late", {.common_name = "late", .begins_in = -2 * hour, .valid_for = hour});
  files.issue("soon", {.common_name = "soon", .begins_in = hour});
  files.issue("for-servers", {.common_name = "for-servers", .usage = "serverAuth"});
  EXPECT_EQ(refusal(files.client(), files.strict_server()), "");
  EXPECT_NE(refusal(files.client_without_certificate(), files.strict_server()).find("certificate"), std::string::npos);
  EXPECT_EQ(refusal(files.client("late"), files.strict_server()), "certificate has expired");
  EXPECT_TRUE(refusal(files.client("soon"), files.strict_server()).starts_with("certificate is not yet valid"));
  EXPECT_NE(refusal(files.client("for-servers"), files.strict_server()).find("purpose"), std::string::npos);
  files.authority = CertificateFolder::make_authority("second");
  files.issue("stranger", {.common_name = "root"});
  EXPECT_NE(refusal(files.client("stranger"), files.strict_server()).find("issuer"), std::string::npos);
}

TEST_F(SessionPair, RevokedClientsAreRefused) {
  files.issue("lost", {.common_name = "lost", .serial = 77});
  files.revoke("crl.pem", 77);
  Settings server_settings = files.strict_server();
  server_settings.crl_file = files.path("crl.pem");
  EXPECT_EQ(refusal(files.client("lost"), server_settings), "the certificate of `lost` is revoked");
  EXPECT_EQ(refusal(files.client(), server_settings), "");
}

TEST_F(SessionPair, NamesInTheCertificateDecide) {
  files.issue("named", {.common_name = "n1", .hosts = {"a.example.com", "10.0.0.7"}});
  Settings allowed = files.strict_server();
  allowed.allowed_cns = {"n2", "n1"};
  EXPECT_EQ(refusal(files.client("named"), allowed), "");
  EXPECT_NE(refusal(files.client(), allowed).find("`root` is not allowed"), std::string::npos);
  allowed.allowed_cns = {};
  allowed.allowed_hostnames = {"b.example.com", "a.example.com"};
  EXPECT_EQ(refusal(files.client("named"), allowed), "");
  EXPECT_NE(refusal(files.client(), allowed).find("none of the allowed host names"), std::string::npos);
  allowed.allowed_hostnames = {"10.0.0.7"};
  EXPECT_EQ(refusal(files.client("named"), allowed), "");
  allowed.allowed_hostnames = {"n1"};  // the common name is not a host name
  EXPECT_NE(refusal(files.client("named"), allowed), "");
}

TEST_F(SessionPair, AMembersCertificateMustNameItsAddress) {
  files.issue("elsewhere", {.common_name = "n1", .hosts = {"10.0.0.7"}});
  files.issue("here", {.common_name = "n1", .hosts = {"10.0.0.7", "127.0.0.1"}});
  files.issue("by-name", {.common_name = "n1", .hosts = {"localhost"}});
  Settings peers = files.strict_server();
  peers.check_client_address = true;
  EXPECT_NE(refusal(files.client("elsewhere"), peers).find("127.0.0.1 is not in its certificate"), std::string::npos);
  EXPECT_EQ(refusal(files.client("here"), peers), "");
  EXPECT_EQ(refusal(files.client("by-name"), peers), "");
  EXPECT_EQ(refusal(files.client(), peers), "");  // no names at all
}

TEST_F(SessionPair, TheServersCertificateMustNameIt) {
  begin(files.server(), files.client_without_certificate(), "10.0.0.7");
  EXPECT_FALSE(shake_hands());
  EXPECT_EQ(client->failure(), "the server's certificate is not valid for 10.0.0.7");
  begin(files.server(), files.client_without_certificate(), "localhost");
  EXPECT_TRUE(shake_hands()) << client->failure();
  begin(files.server(), {.verify_server = false}, "10.0.0.7");
  EXPECT_TRUE(shake_hands()) << client->failure();
  Settings any_name = files.client_without_certificate();
  any_name.verify_server_name = false;
  begin(files.server(), any_name, "10.0.0.7");
  EXPECT_TRUE(shake_hands()) << client->failure();
}

TEST_F(SessionPair, TheCommonNameMayBeTheOnlyHost) {
  files.issue("here", {.common_name = "localhost"});
  files.issue("both", {.common_name = "localhost", .hosts = {"elsewhere.invalid"}});
  Settings peers = files.client("here");
  peers.client_cert_auth = peers.check_client_address = true;
  begin(peers, peers, "localhost");
  EXPECT_FALSE(shake_hands()) << "etcd's rule";
  peers.common_name_is_host = true;
  begin(peers, peers, "localhost");
  EXPECT_TRUE(shake_hands()) << client->failure() << server->failure();
  Settings stranger = files.client();
  stranger.verify_server_name = false;
  EXPECT_NE(refusal(stranger, peers).find("which names root"), std::string::npos) << server->failure();
  Settings other_name = files.client("both");
  other_name.common_name_is_host = true;
  begin(other_name, peers, "localhost");
  EXPECT_FALSE(shake_hands()) << "other names replace the common name";
  files.issue("address", {.common_name = "10.0.0.7"});
  begin(files.client("address"), peers, "10.0.0.7");
  EXPECT_TRUE(shake_hands()) << client->failure();
  begin(files.client("address"), peers, "10.0.0.8");
  EXPECT_FALSE(shake_hands());
}

TEST_F(SessionPair, WithoutClientAuthenticationThereIsNoName) {
  Settings only_authority = files.strict_server();
  only_authority.client_cert_auth = false;
  begin(only_authority, files.client());
  ASSERT_TRUE(shake_hands());
  EXPECT_EQ(server->peer_common_name(), "");
}

TEST_F(SessionPair, GarbageEndsTheHandshake) {
  begin(files.server(), files.client());
  EXPECT_EQ(server->handshake("GET / HTTP/1.1\r\n\r\n"), Progress::failed);
  EXPECT_NE(server->failure(), "");
}

TEST_F(SessionPair, DamagedContentEndsTheConnection) {
  begin(files.server(), files.client());
  ASSERT_TRUE(shake_hands());
  const Buffer text = Buffer::copy_of("text");
  std::string records(client->encrypt({&text, 1}).view());
  records.back() ^= 1;
  EXPECT_EQ(content(*server, records), "");
  EXPECT_TRUE(server->has_ended());
  EXPECT_NE(server->failure(), "");
}

TEST_F(SessionPair, AnOrderlyEndIsNoFailure) {
  begin(files.server(), files.client());
  ASSERT_TRUE(shake_hands());
  client->close();
  EXPECT_EQ(content(*server, client->take_output()), "");
  EXPECT_TRUE(server->has_ended());
  EXPECT_EQ(server->failure(), "");
}

TEST_F(SessionPair, ChangedFilesAreUsedAndBrokenOnesAreNot) {
  begin(files.strict_server(), files.client());
  ASSERT_TRUE(shake_hands());
  const auto old_authority = files.authority.certificate_pem();

  files.write("server.pem", "-----BEGIN CERTIFICATE-----\nMIIB");  // half written
  const Status broken = server_files->refresh();
  ASSERT_FALSE(broken);
  EXPECT_NE(broken.error().text.find("server.pem"), std::string::npos) << broken.error().text;
  EXPECT_TRUE(server_files->refresh());  // reported once
  reconnect();
  EXPECT_TRUE(shake_hands());

  files.authority = CertificateFolder::make_authority("second");
  files.issue("server", {.hosts = {"127.0.0.1"}});
  files.write("ca.pem", old_authority + files.authority.certificate_pem());
  ASSERT_TRUE(server_files->refresh());
  ASSERT_TRUE(client_files->refresh());
  reconnect();
  EXPECT_TRUE(shake_hands()) << client->failure() << server->failure();  // the client's certificate is the old one
  files.write("ca.pem", files.authority.certificate_pem());
  ASSERT_TRUE(server_files->refresh());
  reconnect();
  EXPECT_FALSE(shake_hands());
}

TEST_F(SessionPair, AFailedReloadIsRepeatedAlthoughTheFilesStayTheSame) {
  begin(files.server(), files.client());
  const auto old_files = server_files->for_server();
  files.issue("server", {.hosts = {"127.0.0.1"}});
  const auto now = std::chrono::steady_clock::now();

  rlimit usual{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit no_descriptors{.rlim_cur = 0, .rlim_max = usual.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &no_descriptors), 0);
  const Status first = server_files->refresh(now);
  const Status second = server_files->refresh(now + Credentials::kRetryInterval);
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &usual), 0);
  EXPECT_FALSE(first);
  EXPECT_TRUE(second) << "reported once";

  EXPECT_TRUE(server_files->refresh(now + Credentials::kRetryInterval));
  EXPECT_EQ(server_files->for_server(), old_files) << "not each handshake pays for an attempt";
  EXPECT_TRUE(server_files->refresh(now + 2 * Credentials::kRetryInterval));
  const auto new_files = server_files->for_server();
  EXPECT_NE(new_files, old_files);
  EXPECT_TRUE(server_files->refresh(now + 9 * Credentials::kRetryInterval));
  EXPECT_EQ(server_files->for_server(), new_files);
}

// ---- certificates that Go accepts and OpenSSL alone does not

/// A certificate, the intermediate that is presented with it, and the CAs that the peer trusts.
struct Chain {
  KeyAndCertificate root = CertificateFolder::make_authority("root");
  KeyAndCertificate middle;  ///< optional
  KeyAndCertificate leaf;
  std::string other_roots;  ///< PEM, before `root` in the file

  [[nodiscard]] KeyAndCertificate& issuer() { return middle.key != nullptr ? middle : root; }
  void issue(const std::string& name) {
    leaf = *make_certificate({.common_name = name, .hosts = {"127.0.0.1", "a.example"}, .serial = 77}, &issuer());
  }
  void add_middle(const std::string& name) {
    middle = *make_certificate({.common_name = name, .serial = 78, .is_ca = true}, &root);
  }
  /// Replaces an extension, and signs again.
  static void set(KeyAndCertificate& of, const KeyAndCertificate& signer, const char* name, const char* value) {
    X509* const certificate = of.certificate.get();
    X509V3_CTX context;
    X509V3_set_ctx(&context, signer.certificate.get(), certificate, nullptr, nullptr, 0);
    X509_EXTENSION* const extension = X509V3_EXT_nconf(nullptr, &context, name, value);
    ASSERT_NE(extension, nullptr) << name;
    X509_EXTENSION_free(
        X509_delete_ext(certificate, X509_get_ext_by_OBJ(certificate, X509_EXTENSION_get_object(extension), -1)));
    X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
    sign(of, signer);
  }
  static void sign(KeyAndCertificate& of, const KeyAndCertificate& signer, const EVP_MD* digest = EVP_sha256()) {
    X509_sign(of.certificate.get(), signer.key.get(), digest);
  }
  static void expire(KeyAndCertificate& of, const KeyAndCertificate& signer) {
    X509_gmtime_adj(X509_getm_notAfter(of.certificate.get()), -1);
    sign(of, signer);
  }
};

using ChainChange = std::function<void(Chain&)>;

const std::map<std::string, ChainChange> kShapesOfGo = {
    {"subject of its authority", [](Chain& c) { c.issue("root"); }},
    {"one subject three times",
     [](Chain& c) {
       c.add_middle("root");
       c.issue("root");
     }},
    {"two authorities with one subject",
     [](Chain& c) {
       c.other_roots = CertificateFolder::make_authority("root").certificate_pem();
       c.issue("leaf");
     }},
    {"authority renewed with its key",
     [](Chain& c) {
       c.issue("leaf");
       Chain::set(c.leaf, c.root, "authorityKeyIdentifier", "issuer:always");
       ASN1_INTEGER_set(X509_get_serialNumber(c.root.certificate.get()), 5);
       Chain::sign(c.root, c.root);
     }},
    {"key usage without signatures",
     [](Chain& c) {
       c.issue("leaf");
       Chain::set(c.leaf, c.root, "keyUsage", "critical,dataEncipherment");
     }},
    {"any extended key usage",
     [](Chain& c) {
       c.issue("leaf");
       Chain::set(c.leaf, c.root, "extendedKeyUsage", "anyExtendedKeyUsage");
     }},
    {"Netscape's type",
     [](Chain& c) {
       c.issue("leaf");
       Chain::set(c.leaf, c.root, "nsCertType", "email");
     }},
};

class ChainsOfGo : public SessionPair {
 protected:
  /// Why the certificate is refused when a client presents it, and when a server does. Empty: it is accepted.
  std::vector<std::string> refusals(const ChainChange& shape, const ChainChange& flaw = {}, long revoked = 1,
                                    const std::string& host = "127.0.0.1") {
    Chain chain;
    shape(chain);
    if (flaw) {
      flaw(chain);
    }
    files.write("odd.pem", chain.leaf.certificate_pem() + (chain.middle.key ? chain.middle.certificate_pem() : ""));
    files.write("odd-key.pem", chain.leaf.key_pem());
    files.write("odd-ca.pem", chain.other_roots + chain.root.certificate_pem());
    files.revoke("crl.pem", revoked);
    const Settings shows{
        .cert_file = files.path("odd.pem"), .key_file = files.path("odd-key.pem"), .verify_server = false};
    if (const auto loaded = Credentials::load(shows); !loaded) {
      return {loaded.error().text};
    }
    Settings checks = files.server();
    checks.trusted_ca_file = files.path("odd-ca.pem");
    checks.crl_file = files.path("crl.pem");
    checks.allowed_hostnames = {host};
    const std::string of_client = refusal(shows, checks);
    checks.allowed_hostnames = {};
    begin(shows, checks, host);
    return {of_client, shake_hands() ? "" : client->failure()};
  }
  static bool all_say(const std::vector<std::string>& texts, std::string_view part) {
    return std::ranges::all_of(texts, [part](const std::string& text) { return text.contains(part); });
  }
  void expect_refused(const ChainChange& flaw, std::string_view reason) {
    for (const auto& [name, shape] : kShapesOfGo) {
      const std::vector<std::string> texts = refusals(shape, flaw);
      EXPECT_TRUE(all_say(texts, reason)) << name << ": " << ::testing::PrintToString(texts);
    }
  }
};

TEST_F(ChainsOfGo, AreAcceptedOnBothSides) {
  for (const auto& [name, shape] : kShapesOfGo) {
    EXPECT_EQ(refusals(shape), (std::vector<std::string>{"", ""})) << name;
  }
}

TEST_F(ChainsOfGo, NeedTheSignatureOfEachIssuer) {
  expect_refused([](Chain& c) { Chain::sign(c.leaf, c.leaf); }, "signature failure");
  expect_refused([](Chain& c) { c.root = CertificateFolder::make_authority("root"); }, "signature failure");
}

TEST_F(ChainsOfGo, MustBeWithinTheirTime) {
  expect_refused([](Chain& c) { Chain::expire(c.leaf, c.issuer()); }, "expired");
  expect_refused([](Chain& c) { Chain::expire(c.issuer(), c.root); }, "expired");
  expect_refused(
      [](Chain& c) {
        X509_gmtime_adj(X509_getm_notBefore(c.leaf.certificate.get()), 3600);
        Chain::sign(c.leaf, c.issuer());
      },
      "not yet valid");
}

TEST_F(ChainsOfGo, MustHaveTheNameAndNotBeRevoked) {
  for (const auto& [name, shape] : kShapesOfGo) {
    EXPECT_TRUE(all_say(refusals(shape, {}, 77), "is revoked")) << name;
    EXPECT_TRUE(all_say(refusals(shape, {}, 1, "b.example"), "b.example")) << name;
  }
  EXPECT_TRUE(all_say(refusals(kShapesOfGo.at("one subject three times"), {}, 78), "is revoked"));
}

TEST_F(ChainsOfGo, MustKeepTheLimitsOfTheirAuthorities) {
  const auto issuer_with = [](const char* name, const char* value) {
    return [=](Chain& c) { Chain::set(c.issuer(), c.root, name, value); };
  };
  expect_refused(issuer_with("basicConstraints", "CA:FALSE"), "CA:TRUE");
  expect_refused(issuer_with("keyUsage", "digitalSignature"), "keyCertSign");
  expect_refused(issuer_with("extendedKeyUsage", "codeSigning"), "extendedKeyUsage");
  expect_refused(issuer_with("nameConstraints", "permitted;DNS:b.example"), "nameConstraints");
  expect_refused([](Chain& c) { Chain::set(c.leaf, c.issuer(), "extendedKeyUsage", "codeSigning"); }, "purpose");
  expect_refused([](Chain& c) { Chain::set(c.leaf, c.issuer(), "1.2.3.4", "critical,DER:05:00"); }, "critical");
  EXPECT_TRUE(all_say(refusals(kShapesOfGo.at("one subject three times"),
                               [](Chain& c) { Chain::set(c.root, c.root, "basicConstraints", "CA:TRUE,pathlen:0"); }),
                      "path length"));
}

TEST_F(ChainsOfGo, WeakKeysAndDigestsAreRefusedWithARemedy) {
  expect_refused([](Chain& c) { Chain::sign(c.leaf, c.issuer(), EVP_sha1()); }, "SHA-256");
  const ChainChange weak_authority = [](Chain& c) {
    c.root.key.reset(EVP_RSA_gen(1024));
    X509_set_pubkey(c.root.certificate.get(), c.root.key.get());
    Chain::sign(c.root, c.root);
    c.issue("root");
  };
  EXPECT_TRUE(all_say(refusals(weak_authority), "at least 2048 bits"));
}

TEST(HostNames, MatchAsInGo) {
  const KeyAndCertificate made = *make_certificate(
      {.common_name = "cn.example",
       .hosts = {"One.example", "*.etcd", "*.my_zone.example", "p*.part.example", "10.0.0.1", "::ffff:10.0.0.2"}});
  for (const char* host : {"one.EXAMPLE", "one.example.", "n1.etcd", "n1.etcd.", "n_1.my_zone.example", "10.0.0.1",
                           "::ffff:10.0.0.1", "10.0.0.2"}) {
    EXPECT_TRUE(is_valid_for(*made.certificate, host, false)) << host;
  }
  for (const char* host : {"", ".", "cn.example", "example", ".example", "etcd", ".etcd", "a.n1.etcd", "one.example..",
                           "p1.part.example", "10.0.0.3", "::10.0.0.1"}) {
    EXPECT_FALSE(is_valid_for(*made.certificate, host, false)) << host;
  }
}

TEST(Credentials, ContradictionsAreErrors) {
  const CertificateFolder files;
  Settings settings = files.server();
  settings.key_file = files.path("client-key.pem");
  EXPECT_FALSE(Credentials::load(settings));
  settings.key_file.clear();
  EXPECT_FALSE(Credentials::load(settings));
  settings = files.strict_server();
  settings.allowed_cns = {"a"};
  settings.allowed_hostnames = {"a"};
  EXPECT_FALSE(Credentials::load(settings));
  settings = files.strict_server();
  settings.trusted_ca_file = files.path("nothing.pem");
  EXPECT_FALSE(Credentials::load(settings));
}

TEST(Credentials, NamesASwappedCertificateAndKey) {
  const CertificateFolder files;
  const auto error_with = [&files](const std::string& certificate, const std::string& key) {
    return Credentials::load({.cert_file = files.path(certificate), .key_file = files.path(key)}).error().text;
  };
  EXPECT_TRUE(error_with("server-key.pem", "server.pem").starts_with("the certificate and its key are swapped"));
  EXPECT_TRUE(error_with("server.pem", "server.pem").ends_with("but no private key"));
  EXPECT_TRUE(error_with("server-key.pem", "server-key.pem").ends_with("but no certificate"));
}

TEST(Credentials, ReportsItsOwnExpiredCertificateOnceForEachFile) {
  const CertificateFolder files;
  const auto credentials = *Credentials::load(files.server());
  EXPECT_TRUE(credentials->take_expired_files().empty());
  for (int renewal = 0; renewal < 2; ++renewal) {
    files.issue("server", {.begins_in = std::chrono::hours(-2), .valid_for = std::chrono::hours(1)});
    ASSERT_TRUE(credentials->refresh());
    EXPECT_EQ(credentials->take_expired_files(), std::vector{files.path("server.pem")});
    EXPECT_TRUE(credentials->take_expired_files().empty());
  }
}

TEST(Credentials, KnowsTheNamesOfCipherSuites) {
  EXPECT_EQ(cipher_list_of({"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"}),
            "ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-CHACHA20-POLY1305");
  EXPECT_EQ(cipher_list_of({"TLS_AES_128_GCM_SHA256", "TLS_RSA_WITH_RC4_128_SHA"}), "");
  EXPECT_FALSE(cipher_list_of({"TLS_NO_SUCH"}));
}

}  // namespace
}  // namespace quorate::tls
