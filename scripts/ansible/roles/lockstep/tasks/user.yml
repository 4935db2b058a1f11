---
- name: Refuse to guess the number of the user
  ansible.builtin.fail:
    msg: This new node shares directories with hosts that the run leaves out. Run without --limit, or set lockstep_uid to their uid.
  when:
    - not lockstep_state.uid and lockstep_uid is undefined
    - lockstep_storage | length > 0 and lockstep_left_out | length > 0

- name: Choose the number of the user
  ansible.builtin.set_fact:
    lockstep_shared_uid: "{{ lockstep_uid | default(present | first) | default(64776) }}"
  vars:
    sharing: "{{ ansible_play_hosts_all | map('extract', hostvars) | selectattr('lockstep_storage') | map(attribute='lockstep_state') }}"
    present: "{{ (sharing + lockstep_states) | map(attribute='uid') | select }}"

- name: Refuse unequal numbers on shared directories
  ansible.builtin.fail:
    msg: >-
      The user lockstep has the uid {{ lockstep_state.uid }} here, and needs {{ lockstep_shared_uid }}.
      Stop this agent, change the number with usermod, and give the user its files again.
  when:
    - lockstep_storage | length > 0 or lockstep_uid is defined
    - lockstep_state.uid not in ['', lockstep_shared_uid | string]

- name: Create the group
  ansible.builtin.group:
    name: lockstep
    gid: "{{ lockstep_shared_uid if lockstep_shared_uid | int >= 1000 else omit }}" # lower numbers are often taken
    system: true
  when: not lockstep_state.uid

- name: Create the user
  ansible.builtin.user:
    name: lockstep
    uid: "{{ lockstep_shared_uid }}"
    group: lockstep
    system: true
    home: /var/lib/lockstep
    create_home: false
    shell: /usr/sbin/nologin
  when: not lockstep_state.uid

# To create them would hide a missing mount.
- name: Give the user the file driver's directories, which you must have mounted
  ansible.builtin.file:
    path: "{{ item }}"
    owner: lockstep
  loop: "{{ lockstep_storage }}"
  when: not lockstep_left_out and lockstep_states | selectattr('has_data') | length == 0
