# A development environment for macOS and Windows (docs/operating/packages.md#macos-and-windows). Mount the checkout at /quorate.
# The image for production comes from `./dev package image`.
FROM debian:12

# ./dev fetches GCC and CMake with it, because Debian's are too old.
COPY --from=docker.io/mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY dev /opt/quorate/dev
RUN bash -c 'source /opt/quorate/dev && need "${unit_test_packages[@]}" ca-certificates curl etcd-client git' \
    && rm -rf /var/lib/apt/lists/* \
    && git config --system safe.directory '*'

WORKDIR /quorate
CMD ["bash"]
