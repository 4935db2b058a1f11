---
- name: Wait until the node may restart
  ansible.builtin.shell:
    cmd: |
      until why=$({{ lockstep_ask }} node restartable {{ lockstep_node | quote }} 2>&1); do
        # Only the lack of a leader (6) and a bad moment (9) pass by themselves.
        if [[ $? != [69] ]] || ((SECONDS >= {{ lockstep_timeout | int }})); then
          echo "$why" >&2
          exit 1
        fi
        sleep 1
      done
    executable: /bin/bash
  delegate_to: localhost
  vars: {ansible_become: false}
  when: lockstep_state.running and not lockstep_force_restart | bool
  changed_when: false
