---
- name: Ask the deployment
  delegate_to: localhost
  run_once: true
  vars: {ansible_become: false}
  block:
    - name: Finalize the upgrade
      ansible.builtin.shell: # noqa command-instead-of-shell
        cmd: "{{ lockstep_ask }} upgrade finalize --yes --reason lockstep_finalize -o json"
        executable: /bin/bash
      when: lockstep_finalize | bool and not ansible_check_mode
      register: lockstep_finalized
      changed_when: lockstep_finalized.rc == 0 and (lockstep_finalized.stdout | from_json).changed

    - name: Ask for the releases
      ansible.builtin.shell: # noqa command-instead-of-shell
        cmd: "{{ lockstep_ask }} upgrade status"
        executable: /bin/bash
      register: lockstep_releases
      changed_when: false
      check_mode: false

    - name: Show the releases, and whether an upgrade waits
      ansible.builtin.debug:
        var: lockstep_releases.stdout_lines
