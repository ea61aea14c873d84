# Defines the archives, packages, SBOMs and checksums. Run it with `make release`, which prepares the
# directory $STAGE and the other variables. Every timestamp is that of the commit.
version: 2
project_name: quorate
dist: dist
snapshot:
  version_template: "{{ .Env.PACKAGE_VERSION }}"

builds:
  - main: ./cmd/quorate
    flags: ["-pgo={{ .Env.PGO }}"]
    ldflags: ["{{ .Env.LDFLAGS }}"]
    mod_timestamp: "{{ .Env.SOURCE_DATE_EPOCH }}"
    binary: bin/quorate
    targets: [] # .ci/release inserts the Makefile's PLATFORMS

# File names avoid the "~" of a prerelease version, because GitHub would rename the files that SHA256SUMS lists.
archives:
  - name_template: &name 'quorate-{{ replace .Version "~" "-" }}-{{ .Os }}-{{ .Arch }}'
    wrap_in_directory: *name
    format_overrides: [{goos: windows, formats: [zip]}]
    builds_info: {owner: root, group: root, mode: 0755, mtime: "{{ .Env.SOURCE_DATE }}"}
    files:
      - {src: "{{ .Env.STAGE }}", dst: ., info: {owner: root, group: root}}

nfpms:
  - formats: [deb, rpm]
    file_name_template: '{{ replace .ConventionalFileName "~" "-" }}'
    mtime: "{{ .Env.SOURCE_DATE }}"
    bindir: /usr # the binary's name includes bin/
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
      - {src: "{{ .Env.STAGE }}/deploy/quorate.yaml", dst: /etc/quorate/quorate.yaml, type: config|noreplace}
      - {src: "{{ .Env.STAGE }}/deploy/quorate.logrotate", dst: /etc/logrotate.d/quorate, type: config|noreplace}
      - {src: "{{ .Env.STAGE }}/deploy/needrestart.conf", dst: /etc/needrestart/conf.d/quorate.conf, type: config|noreplace, packager: deb}
      - {src: "{{ .Env.STAGE }}/deploy/quorate.service", dst: /usr/lib/systemd/system/quorate.service}
      - {src: "{{ .Env.STAGE }}/deploy/quorate.socket", dst: /usr/lib/systemd/system/quorate.socket}
      - {src: "{{ .Env.STAGE }}/deploy/floating-ips.conf", dst: /usr/share/quorate/floating-ips.conf}
      - {src: "{{ .Env.STAGE }}/deploy/quorate.schema.json", dst: /usr/share/quorate/quorate.schema.json}
      - {src: "{{ .Env.STAGE }}/man/*", dst: /usr/share/man/man1/}
      - {src: "{{ .Env.STAGE }}/completions/quorate.bash", dst: /usr/share/bash-completion/completions/quorate}
      - {src: "{{ .Env.STAGE }}/completions/quorate.fish", dst: /usr/share/fish/vendor_completions.d/quorate.fish}
      - {src: "{{ .Env.STAGE }}/completions/quorate.zsh", dst: /usr/share/zsh/vendor-completions/_quorate, packager: deb}
      - {src: "{{ .Env.STAGE }}/completions/quorate.zsh", dst: /usr/share/zsh/site-functions/_quorate, packager: rpm}
      # The layout is that of the repository, so that relative links work.
      - {src: "{{ .Env.STAGE }}/README.md", dst: /usr/share/doc/quorate/README.md}
      - {src: "{{ .Env.STAGE }}/docs", dst: /usr/share/doc/quorate/docs, type: tree}
      - {src: "{{ .Env.STAGE }}/manual", dst: /usr/share/doc/quorate/manual, type: tree}
      - {src: "{{ .Env.STAGE }}/deploy", dst: /usr/share/doc/quorate/deploy, type: tree}
      - {src: "{{ .Env.STAGE }}/THIRD-PARTY-NOTICES.txt", dst: /usr/share/doc/quorate/THIRD-PARTY-NOTICES.txt}
      - {src: "{{ .Env.STAGE }}/LICENSE", dst: /usr/share/doc/quorate/LICENSE, type: license, packager: rpm}
      - {src: "{{ .Env.STAGE }}/LICENSE", dst: /usr/share/doc/quorate/LICENSE, packager: deb}
      - {src: LICENSE, dst: /usr/share/doc/quorate/copyright, type: symlink, packager: deb, file_info: {mode: 0777}}
    scripts:
      preinstall: deploy/package/preinstall
      postinstall: deploy/package/postinstall
      preremove: deploy/package/preremove
      postremove: deploy/package/postremove
    overrides:
      deb: {dependencies: [passwd]}
      rpm: {dependencies: [shadow-utils]}
    rpm:
      buildhost: localhost

sboms:
  - artifacts: binary
    documents: ['quorate-{{ replace .Version "~" "-" }}-{{ .Os }}-{{ .Arch }}.cdx.json']
    # sed removes the hashes of the generator's own binary, which depend on the host that built it.
    cmd: bash
    args:
      - -o
      - pipefail
      - -c
      - >-
        cyclonedx-gomod bin -json -std -noserial -notimestamp -version "{{ .Env.VERSION }}" "$artifact" |
        sed '/"tools":/,/"externalReferences":/{/"hashes":/,/],/d;}' >"$document"

checksum:
  name_template: SHA256SUMS
