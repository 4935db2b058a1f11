---
- name: Check the variables
  ansible.builtin.assert:
    that:
      - lockstep_folder is abs
      - lockstep_packages | length > 0
      - lockstep_files | map(attribute='dest') | reject('abs') | length == 0
      - lockstep_files | selectattr('src', 'undefined') | selectattr('content', 'undefined') | length == 0
      - lockstep_files | map(attribute='mode', default='0600') | reject('string') | length == 0
    fail_msg: >-
      lockstep_folder must be absolute, and lockstep_packages not empty.
      Each of lockstep_files needs an absolute dest, and src or content. A mode needs quotes.
    quiet: true

# Later tasks hide their errors, together with the secrets.
- name: Check that the files exist
  ansible.builtin.assert:
    that: not missing
    fail_msg: "The controller lacks {{ missing | join(', ') }}. Give absolute paths."
    quiet: true
  vars:
    sources: "{{ lockstep_package_files + lockstep_files | selectattr('src', 'defined') | map(attribute='src') | list }}"
    missing: "{{ sources | difference(sources | select('abs') | select('file') | list) }}"

# The next task hides why it fails.
- name: Reach the node
  ansible.builtin.ping:

- name: Inspect the node
  ansible.builtin.command:
    argv: >-
      {{ ['bash', '-s', certificate, lockstep_record, lockstep_restart_owed, lockstep_unit_file, lockstep_sudoers_file]
         + lockstep_files | map(attribute='dest') | list }}
    stdin: "{{ lookup('file', 'inspect.sh') }}"
  vars:
    certificate: "{{ lockstep_etc }}/{{ lockstep_node }}.pem"
  register: lockstep_inspected
  changed_when: false
  check_mode: false
  no_log: true # checksums of passwords

- name: Remember its state
  ansible.builtin.set_fact:
    lockstep_state: "{{ state }}"
    lockstep_self:
      name: "{{ lockstep_node }}"
      address: "{{ address }}"
      deployed: "{{ state.running or state.has_data or state.certificate != '' or lockstep_config_file in state.files }}"
      in_folder: "{{ lockstep_node_folder is directory }}"
      init_arguments: >-
        {{ [lockstep_node ~ '=' ~ address ~ ('@' ~ lockstep_site if lockstep_site else '')]
           + (['--witness', lockstep_node] if lockstep_witness | bool else []) }}
  vars:
    state: "{{ lockstep_inspected.stdout | from_yaml }}"
    address: "{{ '[' ~ lockstep_host ~ ']' if ':' in lockstep_host else lockstep_host }}:{{ lockstep_port }}"
  no_log: true

- name: Check the node's name
  ansible.builtin.assert:
    that:
      - lockstep_nodes | selectattr('name', 'eq', lockstep_node) | length == 1
      - lockstep_state.certificate | length > 0 or lockstep_config_file not in lockstep_state.files
    fail_msg: >-
      Either two hosts are called {{ lockstep_node }}, or this one is configured and lacks {{ lockstep_etc }}/{{ lockstep_node }}.pem.
      Set lockstep_node to the node's own name.
    quiet: true
