---
galaxy_info:
  namespace: lockstep_storage
  author: Lockstep
  description: Installs Lockstep, renews its certificates, and upgrades it node by node
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - {name: Debian, versions: [bookworm]}
dependencies: []
