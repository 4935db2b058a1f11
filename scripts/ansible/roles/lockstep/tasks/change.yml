---
- name: Touch nothing at a bad moment
  ansible.builtin.import_tasks: guard.yml

# A configuration that is refused below owes none.
- name: Note that packages and files need a restart
  ansible.builtin.file: {path: "{{ lockstep_restart_owed }}", state: touch, mode: "0600"}
  when: lockstep_state.running and lockstep_reasons != [lockstep_config_file]

- name: Refresh the lists from which dependencies come
  ansible.builtin.apt: {update_cache: true, cache_valid_time: 3600}
  when:
    - lockstep_package_files | select('search', 'deb$') | length > 0
    - not lockstep_state.has_data or 'packages' in lockstep_reasons | default([])

- name: Install the packages
  ansible.builtin.import_tasks: packages.yml
  when: not lockstep_state.running or 'packages' in lockstep_reasons

- name: Create the agent's directories
  ansible.builtin.command:
    argv: [install, -d, -o, lockstep, -g, lockstep, -m, "0700", "{{ item }}"]
    creates: "{{ item }}" # one that exists may be shared with others
  loop: "{{ lockstep_own_directories }}"

- name: Let drivers write to Cinder's directories
  ansible.builtin.file: {path: "/var/lib/cinder{{ item }}", state: directory, owner: cinder, group: cinder, mode: g+rwx}
  loop: ["", /mnt, /volumes]
  when: lockstep_gets_root | bool

- name: Write the files, and the new configuration beside the present one
  ansible.builtin.import_tasks: place.yml
  vars:
    lockstep_paths: "{{ lockstep_stale }}"

- name: Validate the configuration as the agent's user
  ansible.builtin.command: >-
    setpriv --reuid lockstep --regid lockstep --init-groups
    /usr/bin/lockstep config validate {{ lockstep_config_file }}{{ '.new' if lockstep_config_file in lockstep_stale else '' }}
  changed_when: false

- name: Ask again, since time has passed
  ansible.builtin.import_tasks: guard.yml

- name: Put the configuration in place
  ansible.builtin.shell: touch {{ lockstep_restart_owed }} && mv {{ lockstep_config_file }}.new {{ lockstep_config_file }}
  when: lockstep_config_file in lockstep_stale
  changed_when: true

- name: Record it
  ansible.builtin.import_tasks: record.yml
  when: lockstep_config_file in lockstep_stale

- name: Restart the agent
  ansible.builtin.systemd: {name: lockstep, state: restarted, enabled: true, daemon_reload: true}
  timeout: "{{ lockstep_timeout | int + 90 }}" # systemd gives the old agent 90 s to end

- name: Note that no restart is owed
  ansible.builtin.file: {path: "{{ lockstep_restart_owed }}", state: absent}
