---
# Installs and upgrades the guards of the group "lockstep_guards". See docs/guards.md.
- name: Install the guards, beginning with one host
  hosts: lockstep_guards
  become: true
  gather_facts: false
  any_errors_fatal: true
  serial: [1, 10%]
  roles: [lockstep_guard]
