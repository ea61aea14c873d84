# Defines the deb and rpm packages. .ci/package runs nfpm in a directory with the layout of the release archive.
name: quorate
version: ${PACKAGE_VERSION}
version_schema: none
arch: ${ARCH}
platform: linux
section: net
priority: optional
maintainer: The quorate developers <quorate@localhost>
description: |
  highly available reverse proxy and load balancer for Tomcat and WildFly
  quorate replaces Apache httpd with mod_cluster. Workers register through the
  mod_cluster management protocol (MCMP). Replicas share the registrations
  through Raft, so all of them make the same sticky-session and failover
  decisions.
vendor: quorate
homepage: https://github.com/quorate/quorate
license: Apache-2.0

contents:
  # rpm removes these directories with the package only if they are listed. dpkg removes them automatically.
  - {dst: /etc/quorate, type: dir, packager: rpm}
  - {dst: /usr/share/quorate, type: dir, packager: rpm}
  - {dst: /usr/share/doc/quorate, type: dir, packager: rpm}
  - {src: bin/quorate, dst: /usr/bin/quorate, file_info: {mode: 0755}}
  - {src: deploy/quorate.yaml, dst: /etc/quorate/quorate.yaml, type: config|noreplace}
  - {src: deploy/quorate.service, dst: /usr/lib/systemd/system/quorate.service}
  - {src: deploy/quorate.socket, dst: /usr/lib/systemd/system/quorate.socket}
  - {src: deploy/floating-ips.conf, dst: /usr/share/quorate/floating-ips.conf}
  - {src: man/*, dst: /usr/share/man/man1/}
  - {src: completions/quorate.bash, dst: /usr/share/bash-completion/completions/quorate}
  - {src: completions/quorate.fish, dst: /usr/share/fish/vendor_completions.d/quorate.fish}
  - {src: completions/quorate.zsh, dst: /usr/share/zsh/vendor-completions/_quorate, packager: deb}
  - {src: completions/quorate.zsh, dst: /usr/share/zsh/site-functions/_quorate, packager: rpm}
  # Same layout as in the repository, so that relative links work.
  - {src: README.md, dst: /usr/share/doc/quorate/README.md}
  - {src: docs, dst: /usr/share/doc/quorate/docs, type: tree}
  - {src: deploy, dst: /usr/share/doc/quorate/deploy, type: tree}
  - {src: LICENSE, dst: /usr/share/doc/quorate/LICENSE, type: license, packager: rpm}
  - {src: LICENSE, dst: /usr/share/doc/quorate/LICENSE, packager: deb}
  - {src: LICENSE, dst: /usr/share/doc/quorate/copyright, type: symlink, packager: deb}

scripts:
  preinstall: package/preinstall
  postinstall: package/postinstall
  preremove: package/preremove
  postremove: package/postremove

overrides:
  deb: {depends: [passwd]}
  rpm: {depends: [shadow-utils]}
rpm:
  buildhost: localhost
