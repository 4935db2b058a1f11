# What is in the Debian package of the plugin for openstack. scripts/packages/build-plugin fills
# the directory from which these paths start, and sets the variables.
name: python3-lockstep-openstack
arch: all
version: ${VERSION}
version_schema: none
section: python
maintainer: Lockstep <lockstep-storage@users.noreply.github.com>
homepage: https://github.com/lockstep-storage/lockstep
license: Apache-2.0
description: |
  Lockstep's commands for the OpenStack client
  With them, the owner of an instance saves and restores its disks, and undeletes volumes.
depends: ["python3 (>= 3.11)", "python3-osc-lib (>= 2.6)"]
recommends: [python3-openstackclient]

contents:
  - {src: dist-packages, dst: /usr/lib/python3/dist-packages, type: tree}
  - {src: source/LICENSE, dst: /usr/share/doc/python3-lockstep-openstack/copyright, file_info: {mode: 0644}}

scripts:
  preremove: preremove-plugin
