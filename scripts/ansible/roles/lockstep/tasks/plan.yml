---
- name: Lay the inventory over the folder's configuration
  ansible.builtin.set_fact:
    lockstep_settings: "{{ merged | dict2items | rejectattr('key', 'eq', 'snapshots') | items2dict | combine(backups) }}"
  vars:
    merged: "{{ fallback | combine(written, site, backends, lockstep_config, witness, recursive=true) }}"
    # The folder and the inventory may each call this section snapshots, and a node refuses a file with both names.
    backups:
      state_backups: >-
        {{ fallback.state_backups | combine(written.snapshots | default({}), written.state_backups | default({}),
           lockstep_config.snapshots | default({}), lockstep_config.state_backups | default({})) }}
    fallback:
      finalize_after: 0s # only lockstep_finalize closes the way back
      state_backups: {directory: /var/lib/lockstep-backups}
    written: "{{ lookup('file', lockstep_node_folder ~ '/lockstep.yaml') | from_yaml }}"
    site: "{{ {'site': lockstep_site} if lockstep_site else {} }}"
    backends: "{{ {'backends': lockstep_backends} if lockstep_backends else {} }}"
    witness: "{{ {'backends': []} if lockstep_witness | bool else {} }}"
  no_log: true

- name: Check the node's address
  ansible.builtin.assert:
    that: lockstep_self.address in [lockstep_settings.api.listen, lockstep_settings.api.advertise | default('')]
    fail_msg: >-
      {{ lockstep_node_folder }} is for {{ lockstep_settings.api.listen }}, but the inventory says {{ lockstep_self.address }}.
      Correct lockstep_host and lockstep_port. If the node has moved, take its folder away, and the role writes a new one.
    quiet: true

- name: List the directories to which the agent writes
  ansible.builtin.set_fact:
    lockstep_own_directories: >-
      {{ [lockstep_settings.data_dir, lockstep_settings.state_backups.directory, lockstep_settings.audit.directory | default(''),
          lockstep_settings.openstack.staging.directory | default('')] | select('abs') }}
    lockstep_storage: >-
      {{ lockstep_settings.backends | default([]) | selectattr('driver', 'eq', 'file')
         | map(attribute='options.sites') | map('dict2items') | flatten | map(attribute='value') }}

- name: Render the node's files
  ansible.builtin.set_fact:
    lockstep_wanted: "{{ lookup('template', 'files.yml.j2') | from_yaml }}"
  no_log: true

- name: List the files that differ
  ansible.builtin.set_fact:
    lockstep_stale_live: "{{ stale | from_yaml | intersect(live) | sort }}"
    lockstep_stale: "{{ stale | from_yaml | difference(live) | sort }}"
  vars:
    live: "{{ lockstep_wanted | dict2items | selectattr('value.live') | map(attribute='key') }}"
    stale: >-
      [{% for path, file in lockstep_wanted.items() if file.state != lockstep_state.files.get(path) %}{{ path | to_json }},{% endfor %}]

# Otherwise a run would bring back a revoked token, or the file driver in place of Ceph.
- name: Refuse to undo an edit on the node
  ansible.builtin.fail:
    msg: >-
      {{ item }} was edited on {{ lockstep_node }}. To keep that, make the same change in the inventory or in
      {{ lockstep_node_folder }}. To discard it, run with -e lockstep_overwrite=true.
  loop: "{{ lockstep_state.edited | intersect(lockstep_stale + lockstep_stale_live) }}"
  vars:
    original: "{{ lockstep_node_folder }}/{{ item | basename }}"
    found: "{{ lockstep_state.files[item].sum }}"
  when:
    - not lockstep_overwrite | bool
    - item | basename != lockstep_node ~ '.pem' # a renewal replaces it; its key is checked
    - found != lockstep_wanted[item].state.sum
    # What init wrote is no edit. But a token file looks like that again once lockstep_tokens are revoked.
    - item != lockstep_config_file or found != lookup('file', original, rstrip=false) | hash('sha256')
