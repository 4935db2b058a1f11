---
- name: Start the agent at boot
  ansible.builtin.systemd: {name: lockstep, enabled: true}
  when: not lockstep_state.enabled

- name: Find out whether packages would change
  ansible.builtin.import_tasks: packages.yml
  check_mode: true
  when: not (ansible_check_mode and lockstep_copied is changed)

- name: List the reasons for a restart
  ansible.builtin.set_fact:
    lockstep_reasons: "{{ lockstep_stale + (['packages'] if packages else []) + (['an earlier change'] if lockstep_state.outdated else []) }}"
  vars:
    packages: "{{ [lockstep_named, lockstep_debs, lockstep_rpms] | selectattr('changed') | length > 0 or ansible_check_mode and lockstep_copied.changed }}"
