# What is in the packages. scripts/packages/build fills the directory from which these paths
# start, and sets the variables.
name: lockstep
arch: ${ARCH}
version: ${VERSION}
version_schema: none
section: admin
maintainer: Lockstep <lockstep-storage@users.noreply.github.com>
homepage: https://github.com/lockstep-storage/lockstep
license: Apache-2.0
description: |
  Fails over a storage backend that several volume services share
  Lockstep moves all services to the other site as one event, or none of them.
  It speaks the API of OpenStack Cinder.

overrides:
  deb:
    depends: [passwd]
    recommends: [ca-certificates, qemu-utils]
    suggests: [lockstep-driver-rbd]
  rpm:
    depends: [shadow-utils]
    recommends: [qemu-img]
    suggests: [lockstep-driver-rbd]

contents:
  - {src: lockstep, dst: /usr/bin/lockstep, file_info: {mode: 0755}}
  - {src: lockstep.service, dst: /usr/lib/systemd/system/lockstep.service, file_info: {mode: 0644}}
  - {src: lockstep-guard.service, dst: /usr/lib/systemd/system/lockstep-guard.service, file_info: {mode: 0644}}
  # Certificates, keys and lockstep.yaml, which the operator writes.
  - {dst: /etc/lockstep, type: dir, file_info: {mode: 0755}}
  # Other drivers, as docs/drivers.md names them.
  - {src: drivers, dst: /usr/libexec/lockstep, type: tree}
  # The alert rules, the dashboard, the role for Ansible, and what gives drivers root.
  - {src: share, dst: /usr/share/lockstep, type: tree}
  - {src: doc, dst: /usr/share/doc/lockstep, type: tree}
  - {src: man/*.gz, dst: /usr/share/man/man1, file_info: {mode: 0644}}
  - {src: completion/bash, dst: /usr/share/bash-completion/completions/lockstep, file_info: {mode: 0644}}
  - {src: completion/fish, dst: /usr/share/fish/vendor_completions.d/lockstep.fish, file_info: {mode: 0644}}
  - {src: completion/zsh, dst: /usr/share/zsh/vendor-completions/_lockstep, packager: deb, file_info: {mode: 0644}}
  - {src: completion/zsh, dst: /usr/share/zsh/site-functions/_lockstep, packager: rpm, file_info: {mode: 0644}}

scripts:
  postinstall: postinstall
  preremove: preremove
  postremove: postremove
