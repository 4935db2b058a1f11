---
- name: Packages from repositories
  ansible.builtin.package:
    name: "{{ names }}"
    allow_downgrade: "{{ lockstep_downgrade }}"
  vars:
    names: "{{ lockstep_all_packages | difference(lockstep_package_files) }}"
  when: names | length > 0
  register: lockstep_named

- name: Packages for Debian
  ansible.builtin.apt:
    deb: "{{ lockstep_package_cache }}/{{ item }}"
    allow_downgrade: "{{ lockstep_downgrade }}"
  loop: "{{ lockstep_package_files | map('basename') | select('search', 'deb$') }}"
  register: lockstep_debs

- name: Packages for RPM
  ansible.builtin.dnf:
    name: "{{ lockstep_package_cache }}/{{ item }}"
    allow_downgrade: "{{ lockstep_downgrade }}"
    disable_gpg_check: true # make packages signs nothing
  loop: "{{ lockstep_package_files | map('basename') | select('search', 'rpm$') }}"
  register: lockstep_rpms
