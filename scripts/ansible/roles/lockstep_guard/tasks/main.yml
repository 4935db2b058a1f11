---
- name: Check the variables
  ansible.builtin.assert:
    that:
      - lockstep_guard_folder is defined
      - lockstep_guard_site is defined
      - lockstep_guard_config is defined
    quiet: true

- name: Install the package
  ansible.builtin.import_tasks: package.yml

# Repeating the command changes nothing, and the tasks below report a new token.
- name: Register the guard
  ansible.builtin.shell: >-
    . {{ lockstep_guard_login | quote }} &&
    {{ lockstep_guard_program | quote }} guard add {{ lockstep_guard_host | quote }}
    --site {{ lockstep_guard_site | quote }}
    --guard-token {{ (lockstep_guard_folder ~ '/guard-' ~ lockstep_guard_host ~ '.token') | quote }}
  delegate_to: localhost
  become: false
  changed_when: false

- name: Create the directories
  ansible.builtin.file: {path: "{{ item }}", state: directory, mode: "0755"}
  loop: [/etc/lockstep-guard, /etc/libvirt/hooks/qemu.d]

- name: Copy the token and the CA
  ansible.builtin.copy:
    src: "{{ lockstep_guard_folder }}/{{ item.src }}"
    dest: /etc/lockstep-guard/{{ item.dest }}
    mode: "0600"
  loop:
    - {src: "guard-{{ lockstep_guard_host }}.token", dest: token}
    - {src: tls/ca.pem, dest: ca.pem}
  diff: false
  notify: Restart the guard

# A guard that fails to restart resets its host, so a new file is checked before it is used.
- name: Stage the configuration
  ansible.builtin.copy:
    content: "{{ lockstep_guard_config | combine({'host': lockstep_guard_host}) | to_nice_yaml }}"
    dest: /etc/lockstep-guard/staged.yaml
    mode: "0600"

- name: Check the configuration
  ansible.builtin.command: /usr/bin/lockstep guard run --check --config /etc/lockstep-guard/staged.yaml
  changed_when: false

- name: Install the configuration
  ansible.builtin.copy:
    src: /etc/lockstep-guard/staged.yaml
    dest: /etc/lockstep-guard/guard.yaml
    remote_src: true
    mode: "0600"
  notify: Restart the guard

- name: Install the hook of libvirt
  ansible.builtin.copy: {src: libvirt-hook, dest: /etc/libvirt/hooks/qemu.d/lockstep-guard, mode: "0755"}
  notify: Restart libvirt

- name: Apply the changes
  ansible.builtin.meta: flush_handlers

- name: Start the guard
  ansible.builtin.systemd: {name: lockstep-guard, state: started, enabled: true}
