---
- name: Look at the nodes
  ansible.builtin.import_tasks: inspect.yml

- name: Bring the folder up to date, on the controller
  ansible.builtin.import_tasks: folder.yml
  delegate_to: localhost
  vars: {ansible_become: false}

- name: Find what differs
  ansible.builtin.import_tasks: plan.yml

- name: Provide the user
  ansible.builtin.import_tasks: user.yml

- name: Copy the packages
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: "{{ lockstep_package_cache }}/"
    mode: "0644"
  diff: false
  loop: "{{ lockstep_package_files }}"
  register: lockstep_copied

- name: Place certificates, keys and tokens
  ansible.builtin.include_tasks: credentials.yml
  when: lockstep_stale_live | length > 0 or lockstep_state.edited | select('in', lockstep_wanted) | length > 0

- name: Prepare the turn of a running node
  ansible.builtin.include_tasks: running.yml
  when: lockstep_state.running

# These start together, since none is ready without a majority.
- name: Start a node that does not run
  ansible.builtin.include_tasks: change.yml
  when: not lockstep_state.running and not ansible_check_mode

- name: Let a broken node go first
  ansible.builtin.group_by: {key: lockstep_unready}
  when: not lockstep_state.ready
  changed_when: false
