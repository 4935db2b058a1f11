---
- name: Refuse a second authority
  ansible.builtin.assert:
    that: not deployed and not lockstep_left_out
    fail_msg: >-
      {{ lockstep_folder }} has no authority, but
      {{ deployed | join(', ') ~ ' had one' if deployed else 'this run leaves out ' ~ lockstep_left_out | join(', ') ~ ', which may have one' }}.
      Correct lockstep_folder, or restore the folder. Only a run with all hosts, all of them new, makes an authority.
    quiet: true
  vars:
    deployed: "{{ lockstep_nodes | selectattr('deployed') | map(attribute='name') }}"
  when: (lockstep_folder ~ '/tls/ca.pem') is not file
  run_once: true

# The signature decides, since a renewed authority has another file.
- name: Verify the node's certificate with the folder's authority
  ansible.builtin.command:
    argv: [openssl, verify, -no_check_time, -trusted, "{{ lockstep_folder }}/tls/ca.pem"]
    stdin: "{{ lockstep_state.certificate | b64decode }}"
  when: lockstep_state.certificate | length > 0
  register: lockstep_verified
  changed_when: false
  failed_when: false
  check_mode: false

- name: Refuse the folder of another deployment
  ansible.builtin.fail:
    msg: >-
      The authority in {{ lockstep_folder }} does not verify the certificate of {{ lockstep_node }}.
      Set lockstep_folder to the folder of this deployment. {{ lockstep_verified.stderr or lockstep_verified.msg }}
  when: lockstep_verified.rc | default(0) != 0

- name: Write the folders of new nodes
  ansible.builtin.command:
    argv: "{{ [lockstep_program, 'init', lockstep_folder] + (['--add'] if (lockstep_folder ~ '/tls/ca.pem') is file else []) + new }}"
  vars:
    new: "{{ lockstep_nodes | rejectattr('in_folder') | map(attribute='init_arguments') | flatten }}"
  when: new | length > 0
  register: lockstep_written
  changed_when: true
  run_once: true

- name: Show the warnings of init
  ansible.builtin.debug:
    var: lockstep_written.stderr_lines
  when: lockstep_written.stderr | default('') | length > 0
  run_once: true

- name: Refuse check mode for a new node
  ansible.builtin.fail:
    msg: "{{ lockstep_node }} is new, so there is nothing to compare. Run without --check, or leave it out with --limit."
  when: ansible_check_mode and not lockstep_self.in_folder

- name: Renew the certificates that are due
  ansible.builtin.command:
    argv: "{{ [lockstep_program, 'security', 'tls', 'renew', lockstep_folder, '--files-only', '-o', 'json'] + due }}"
  vars:
    due: "{{ [] if lockstep_renew | bool else ['--within', lockstep_renew_within] }}"
  when: not ansible_check_mode
  register: lockstep_renewal
  changed_when: lockstep_renewal.rc == 0 and (lockstep_renewal.stdout | from_json).nodes | selectattr('renewed') | length > 0
  run_once: true
