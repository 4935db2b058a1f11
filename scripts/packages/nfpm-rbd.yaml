# What is in the packages of the Ceph driver. scripts/packages/build-rbd fills the directory from
# which these paths start, and sets the variables.
name: lockstep-driver-rbd
arch: ${ARCH}
version: ${VERSION}
version_schema: none
section: admin
maintainer: Lockstep <lockstep-storage@users.noreply.github.com>
homepage: https://github.com/lockstep-storage/lockstep
license: Apache-2.0
description: |
  Lockstep's driver for Ceph RBD
  It fails over RBD images between two Ceph clusters that mirror each other.
depends: [lockstep, librbd1, librados2]

contents:
  - {src: lockstep-driver-rbd, dst: /usr/libexec/lockstep/lockstep-driver-rbd, file_info: {mode: 0755}}
  - {src: LICENSE, dst: /usr/share/doc/lockstep-driver-rbd/copyright, file_info: {mode: 0644}}
