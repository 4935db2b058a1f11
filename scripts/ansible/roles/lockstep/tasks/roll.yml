---
- name: Insist on one node at a time
  ansible.builtin.assert:
    that: ansible_play_batch | length == 1
    fail_msg: "These tasks restart agents. Give their play 'serial: 1', as deploy.yml does."
    quiet: true

- name: Show why the agent starts
  ansible.builtin.debug:
    msg: "{{ 'A restart for: ' ~ lockstep_reasons | join(', ') if lockstep_state.running else 'It did not run.' }}"
  when: not lockstep_state.running or lockstep_reasons | length > 0
  changed_when: true

- name: Change and restart the node
  ansible.builtin.include_tasks: change.yml
  when: lockstep_state.running and lockstep_reasons | length > 0 and not ansible_check_mode

# Also without a change, or a second run would pass the node that has stopped the first.
- name: Wait until the node is ready
  ansible.builtin.shell:
    cmd: |
      status() { systemctl show --value --property StatusText lockstep; }
      until systemctl is-active --quiet lockstep && [[ $(status) == ready ]]; do
        if ((SECONDS >= {{ lockstep_timeout | int }})); then
          echo "The agent is $(systemctl is-active lockstep), $(status). See: journalctl -u lockstep" >&2
          exit 1
        fi
        sleep 1
      done
    executable: /bin/bash
  changed_when: false
