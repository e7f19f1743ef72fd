quorate_library(quorate_client COLD DEPS quorate_tls quorate_codec quorate_base LIBS nghttp2::nghttp2 OpenSSL::SSL)
