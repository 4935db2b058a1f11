---
# Installs, reconfigures and upgrades the hosts of the group "lockstep". See docs/ansible.md.
- name: Do what needs no restart
  hosts: lockstep
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles: [lockstep]

# A broken node comes first: it is either repaired, or ends the run before a sound one changes.
- name: Change one node at a time
  hosts: "{{ groups.lockstep_unready | default([]) + ['lockstep'] }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Change the node
      ansible.builtin.import_role: {name: lockstep, tasks_from: roll}

- name: Finish
  hosts: lockstep
  gather_facts: false
  tasks:
    - name: Finish an upgrade
      ansible.builtin.import_role: {name: lockstep, tasks_from: finish}
