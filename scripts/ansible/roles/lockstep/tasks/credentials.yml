---
- name: Show what changes without a restart
  ansible.builtin.debug:
    msg: "{{ lockstep_stale_live }}"

- name: Write them
  ansible.builtin.import_tasks: place.yml
  vars:
    lockstep_paths: "{{ lockstep_stale_live }}"

- name: Let the agent read them
  ansible.builtin.systemd: {name: lockstep, state: reloaded}
  when: lockstep_state.ready
