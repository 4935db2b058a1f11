---
lockstep_etc: /etc/lockstep
lockstep_config_file: "{{ lockstep_etc }}/lockstep.yaml"
lockstep_unit_file: /etc/systemd/system/lockstep.service.d/ansible.conf
lockstep_sudoers_file: /etc/sudoers.d/lockstep
lockstep_gets_root: "{{ lockstep_root | bool and not lockstep_witness | bool }}"
lockstep_package_cache: /var/cache/lockstep-packages
# Checksums of the files as the role left them. They reveal edits by hand.
lockstep_record: "{{ lockstep_etc }}/.ansible.sha256"
# Exists from the first change of a running node until its restart, so that a later run resumes.
lockstep_restart_owed: /run/lockstep-restart-owed

lockstep_node_folder: "{{ lockstep_folder }}/{{ lockstep_node }}"
lockstep_all_packages: "{{ lockstep_packages + ([] if lockstep_witness | bool else lockstep_driver_packages) }}"
lockstep_package_files: "{{ lockstep_all_packages | select('search', '[.](deb|rpm)$') }}"

# Of all hosts of this run.
lockstep_nodes: "{{ ansible_play_hosts_all | map('extract', hostvars, 'lockstep_self') }}"
lockstep_states: "{{ ansible_play_hosts_all | map('extract', hostvars, 'lockstep_state') }}"
lockstep_left_out: "{{ groups.lockstep | difference(ansible_play_batch) }}"

# Begins a command that asks the deployment. The shell reads the credentials, because Ansible's
# "environment" would put them on a command line.
lockstep_ask: >-
  unset LOCKSTEP_TOKEN && . {{ lockstep_login | quote }} &&
  LOCKSTEP_ADDR={{ lockstep_nodes | map(attribute='address') | join(',') | quote }}
  LOCKSTEP_CACERT={{ lockstep_api_ca | quote }} {{ lockstep_program | quote }}
