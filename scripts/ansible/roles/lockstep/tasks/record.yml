---
- name: Record the checksums of the files
  ansible.builtin.shell: |
    set -e
    umask 077
    for file in {{ lockstep_wanted | map('quote') | join(' ') }}; do
      [ ! -f "$file" ] || sha256sum "$file"
    done >{{ lockstep_record }}
  changed_when: true
