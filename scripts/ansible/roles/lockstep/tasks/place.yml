---
# Writes the files of lockstep_wanted that lockstep_paths names.
- name: Create missing directories
  ansible.builtin.command:
    argv: [install, -d, "{{ item }}"]
    creates: "{{ item }}" # the module file would change the mode of one that exists
  loop: "{{ lockstep_paths | reject('in', lockstep_state.files) | map('dirname') | unique }}"

- name: Write the files
  ansible.builtin.copy:
    content: "{{ lockstep_wanted[item].base64 | b64decode | string }}"
    dest: "{{ item }}{{ '.new' if item == lockstep_config_file else '' }}"
    owner: "{{ lockstep_wanted[item].state.owner }}"
    mode: "{{ lockstep_wanted[item].state.mode }}"
    validate: "{{ '/usr/bin/lockstep security token list %s' if item == lockstep_etc ~ '/tokens.yaml' and lockstep_state.running else omit }}"
  loop: "{{ lockstep_paths }}"
  register: lockstep_placed
  ignore_errors: true # the next task but one shows them, without the content
  no_log: true
  diff: false

- name: Record what was written
  ansible.builtin.import_tasks: record.yml

- name: Stop if a file was not written
  ansible.builtin.fail:
    msg: "{{ failure.item }}: {{ failure.msg }} {{ failure.stderr | default('') }}"
  vars:
    failure: "{{ lockstep_placed.results | select('failed') | first }}"
  when: lockstep_placed is failed
