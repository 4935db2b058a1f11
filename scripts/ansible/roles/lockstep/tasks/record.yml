---
- name: Record the checksums of the files
  ansible.builtin.shell: umask 077 && find -L {{ lockstep_etc }} -maxdepth 1 -type f -exec sha256sum {} + >{{ lockstep_record }}
  changed_when: true
