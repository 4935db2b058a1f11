---
galaxy_info:
  namespace: lockstep_storage
  author: Lockstep
  description: Installs the self-fencing guard on a compute host
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - {name: Debian, versions: [bookworm]}
dependencies: []
